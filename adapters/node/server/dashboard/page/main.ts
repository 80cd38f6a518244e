/** The dashboard: shows what a running cluster does, and lets its user kill and start nodes. */
import { render } from 'lit/html.js';
import { animationFrames, BehaviorSubject, defer, interval, merge, retry, tap, timer } from 'rxjs';
import { diagramView } from '../../../views/templates/time.js';
import { AppViews } from './app/views.js';
import { sampleMs } from './charts.js';
import { control } from './connection.js';
import { DataPanel } from './data-panel.js';
import { KeyValueForm } from './key-value-form.js';
import { page } from './layout.js';
import { LivePlayer } from './live-player.js';
import type { Members } from './members.js';
import { connectToMembers } from './members.js';
import { Model } from './model.js';
import type { NodesOptions } from './nodes.js';
import { Requests } from './requests.js';

const drawMs = 120;

const model = new Model();
const members$ = new BehaviorSubject<Members>({});
const secureHost = location.protocol === 'https:' ? location.host : null;
const event$ = connectToMembers(model, members$, { secureHost });
const player = new LivePlayer(model, draw);
/** Rendered in every frame, without the rest of the page. */
const diagram = document.createElement('div');
const requests = new Requests(model, event$);
const data = new DataPanel(requests, model);
const app = new AppViews(requests, model, draw);
const form = new KeyValueForm(requests, model.timeline, draw);
const { frame$, send } = control();
let processes: NodesOptions['processes'] = null;
let isControlLost = false;

function draw(): void {
  player.refresh();
  const options = {
    model,
    player,
    diagram,
    form,
    data,
    app,
    secureHost,
    processes,
    isControlLost,
    send,
  };
  render(page(options), document.getElementById('page') ?? document.body);
  if (!app.isShown) render(diagramView(player), diagram);
  document.title = model.leader === null ? 'rxraft' : `${model.leader.id} leads · rxraft`;
}

/** The members that the server of the page knows. Later the nodes report them. */
const firstMembers$ = defer(async () => {
  const { members } = (await (await fetch('./cluster.json')).json()) as { members: Members };
  members$.next(members);
}).pipe(retry({ delay: () => timer(1000) }));

const control$ = frame$.pipe(
  tap((frame) => {
    isControlLost = frame === null;
    processes = frame?.processes ?? processes;
  }),
);
const drawing$ = timer(0, drawMs).pipe(
  tap(() => {
    const now = performance.now();
    model.checkTimeouts(now, isControlLost ? null : processes);
    model.timeline.prune(now);
    if (document.visibilityState === 'visible') draw();
  }),
);
const moving$ = animationFrames().pipe(
  tap(() => {
    if (!player.isPlaying) return;
    player.advance();
    if (!app.isShown) render(diagramView(player), diagram);
  }),
);
const sampling$ = interval(sampleMs).pipe(tap(() => model.samples.take(performance.now())));

// A restarted `rxraft start` has another secret, and the browser loads no page for that alone.
addEventListener('hashchange', () => location.reload());
addEventListener('keydown', (event) => {
  if (!app.isShown) player.onKey(event);
});
const asking$ = merge(form.writing$, data.refreshing$, app.refreshing$);
merge(event$, firstMembers$, asking$, control$, sampling$, drawing$, moving$).subscribe();
