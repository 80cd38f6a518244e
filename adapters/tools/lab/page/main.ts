/** The lab: the core of rxraft in a page, with a past that can be changed. */
import { html, nothing, render } from 'lit/html.js';
import {
  diagramView,
  logsView,
  storyView,
  timeView,
} from '../../../node/views/templates/internal.js';
import { isIncident, unpack } from '../incident.js';
import { placeOf } from '../link.js';
import { HarmSearch } from './harm-search.js';
import { headerView } from './header.js';
import { Model } from './model.js';
import { clientsView, nowView } from './now.js';
import { pillsView, toolsView } from './pills.js';
import { messagesView, rulesView } from './rules.js';
import { sharing } from './sharing.js';

/** Milliseconds of virtual time in a second: at least this, and more in a long run. */
const speed = 90;
const longestSeconds = 20;

const host = document.getElementById('page') ?? document.body;
const model = new Model(location.hash, update);
const search = new HarmSearch(model, update);
const share = sharing(model, search);
let isDue = false;
let lastFrame = 0;
let addressTimer = 0;
let drawnRun = model.run;

/** Draws once before the next frame, however many changes there are. */
function update(): void {
  if (isDue) return;
  isDue = true;
  requestAnimationFrame((now) => {
    isDue = false;
    const elapsedMs = Math.min(100, now - lastFrame);
    lastFrame = now;
    if (model.isPlaying) {
      const perSecond = Math.max(speed, model.plan.until / longestSeconds);
      model.advance((elapsedMs / 1000) * perSecond);
    }
    draw();
  });
}

function draw(): void {
  const { run, at, before } = model;
  const diagram = diagramView(model, { before, above: (x) => pillsView(model, x) });
  const content = html`${headerView(model, share)}
    <main>
      ${nowView(model)}
      <div class="middle">
        <section class="logs" aria-label="Logs">
          ${logsView(run, at)} ${run.recordedAt === null ? clientsView(run.requests, at) : nothing}
        </section>
        ${
          run.recordedAt === null
            ? rulesView(model, search)
            : model.recordings.length > 0
              ? messagesView(model)
              : nothing
        }
      </div>
      ${storyView(model, at, before)} ${timeView(model, diagram, toolsView(model))}
    </main>`;
  const isPillFocused = host.querySelector('.pill:focus') !== null;
  render(content, host);
  // When pills change their order, their elements move and lose the focus. Restore it.
  if (isPillFocused) host.querySelector<SVGElement>('.pill.selected')?.focus();
  updateAddress();
}

/**
 * Writes a change of the run at once. Browsers limit how often the address may change, so a moving
 * pill or moment is written when it comes to rest.
 */
function updateAddress(): void {
  const isChanged = model.run !== drawnRun;
  drawnRun = model.run;
  if (model.isPlaying && !isChanged) return;
  const write = (): void => history.replaceState(null, '', model.link);
  clearTimeout(addressTimer);
  addressTimer = setTimeout(write, 200);
  if (isChanged && model.selected === null) write();
}

/** Opens the recording in a link. */
function openIncident(link: string): void {
  if (!isIncident(link) || link === model.link) return;
  unpack(link)
    .then((text) => model.openRecordings([text], link))
    .catch(() => model.tell('This link is damaged: it was cut, or changed.'));
}

openIncident(location.hash);
addEventListener('resize', update);
addEventListener('hashchange', () => {
  openIncident(location.hash);
  const place = placeOf(location.hash);
  if (place !== null && location.hash !== model.link) model.open(place);
});
addEventListener('dragover', (event) => event.preventDefault());
addEventListener('drop', (event) => {
  event.preventDefault();
  share.openRecordings([...(event.dataTransfer?.files ?? [])]);
});
addEventListener('keydown', (event) => model.onKey(event));
// The second drawing can measure the room for the diagram.
draw();
draw();
