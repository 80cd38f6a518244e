/** The page as a whole: the verdict, the views that the lab has too, and the parts of its own. */
import { guard } from 'lit/directives/guard.js';
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import { uniqueNodes } from '../../../../../lib/index.js';
import { leadersAt, nodesAt, timeText } from '../../../views/history.js';
import { logsView } from '../../../views/templates/logs.js';
import { ringView } from '../../../views/templates/ring.js';
import { storyView } from '../../../views/templates/story.js';
import { logo, timeView } from '../../../views/templates/time.js';
import type { NodeReport } from '../../monitoring/verdict.js';
import { headlineOf, verdictOf } from '../../monitoring/verdict.js';
import type { AppViews } from './app/views.js';
import { curves } from './charts.js';
import type { DataPanel } from './data-panel.js';
import type { KeyValueForm } from './key-value-form.js';
import type { LivePlayer } from './live-player.js';
import type { Model } from './model.js';
import type { NodesOptions } from './nodes.js';
import { nodesView } from './nodes.js';
import { activePeersAt, clusterAt } from './timeline.js';

export interface PageOptions extends NodesOptions {
  readonly diagram: HTMLElement;
  readonly form: KeyValueForm;
  readonly data: DataPanel;
  readonly app: AppViews;
  /** See `ConnectionOptions`. */
  readonly secureHost: string | null;
}

const hint = html`<span class="hint">A line is a node, a colour is a term. Drag to go back.</span>`;

export function page(options: PageOptions): TemplateResult {
  const { model, player, diagram, form, data, app, secureHost } = options;
  const { run, moment, samples } = player;
  const cluster = clusterAt(run, moment);
  const end = player.isPlaying ? 'now' : timeText(run, moment, 1000);
  const reports = reportsOf(player, model);
  // The page has lost only its own node, whose restart ends all sessions.
  const verdict =
    secureHost !== null && reports.length === 0
      ? `No connection to ${secureHost}: if this lasts, get a new link with rxraft login.`
      : verdictOf(reports);
  const spoken = player.isPlaying && nodesAt(run, moment).length > 0 ? verdict : '';
  const clusterView = (): TemplateResult =>
    html`<main>
      ${timeView(player, diagram, hint)} ${model.isKeyValueStore ? form.template : nothing}
      <section class="now" aria-label="Cluster">
        <h2>Cluster</h2>
        ${ringView(player, moment)}
      </section>
      <div class="middle">
        ${nodesView(options, cluster)}
        <section class="logs" aria-label="Logs">
          ${logsView(cluster, moment, { countsCopies: false })}
        </section>
      </div>
      ${storyView(player, moment)} ${model.isKeyValueStore ? data.template : nothing}
      <section class="curves" aria-label="The last minute">
        ${guard([samples, moment], () => curves(samples, moment, end))}
      </section>
    </main>`;
  return html`<header>
      ${logo}
      <h1>rxraft</h1>
      <p id="headline">
        ${headline(player, reports, verdict)}
        ${player.isPlaying ? nothing : html`<mark>Paused</mark>`}
      </p>
    </header>
    ${app.template} ${app.isShown ? nothing : clusterView()}
    <p class="hidden" role="status">${guard([withoutMeasurements(spoken)], () => spoken)}</p>`;
}

/** They change several times a second, and a screen reader would repeat the verdict each time. */
function withoutMeasurements(verdict: string): string {
  return verdict.replace(/\d+ (ms|%|were)/g, '');
}

function reportsOf({ run, moment, isPlaying }: LivePlayer, { nodes }: Model): NodeReport[] {
  return nodesAt(run, moment).flatMap(({ id, view }) => {
    const status = (isPlaying ? nodes.get(id)?.foreignStatus : null) ?? view.status;
    if (status === null) return [];
    const voters = uniqueNodes({ ...status.config, nonVoters: [] });
    const activePeers = activePeersAt(run, moment, view);
    return { ...status, id, voters, activePeers, nonVoters: status.config.nonVoters };
  });
}

function headline(player: LivePlayer, reports: NodeReport[], verdict: string): TemplateResult {
  const { run, moment, isPlaying } = player;
  const nodes = nodesAt(run, moment);
  if (nodes.length === 0) return html`${isPlaying ? 'Connecting …' : 'The page was not open yet.'}`;
  // For the verdict, an election ends only when a majority follows the winner.
  const [leader] = verdict.startsWith('No leader') ? [] : leadersAt(run, moment);
  const leads = html`<b>${leader?.id}</b> leads in term <b>${leader?.view.term}</b> · `;
  const count = `${reports.length} of ${run.nodes.length} nodes respond`;
  const { state, detail } = headlineOf(verdict);
  const isCalm = /^(Healthy|The cluster works, and)/.test(state);
  const text = html`<strong class=${isCalm ? '' : 'alarm'}>${state}</strong>`;
  // It shares a line with the leader, so that a short advice does not move the buttons below.
  const advice = detail === '' ? nothing : html`<span class="detail alarm">${detail}</span>`;
  return html`${text} ${advice} ${leader === undefined ? nothing : leads}${count}`;
}
