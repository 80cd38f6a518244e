/** The table of the nodes: role, progress and buttons. */
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import type { History } from '../../../views/history.js';
import { latest, leadersAt, termClass } from '../../../views/history.js';
import type { ControlRequest, ProcessState } from '../protocol.js';
import type { LivePlayer } from './live-player.js';
import type { Model } from './model.js';
import type { LiveView } from './timeline.js';

export interface NodesOptions {
  readonly model: Model;
  readonly player: LivePlayer;
  /** Null where the page can't kill and start nodes. */
  readonly processes: Readonly<Record<string, ProcessState>> | null;
  /** The connection to `rxraft start` is lost, so `processes` is outdated. */
  readonly isControlLost: boolean;
  readonly send: (request: ControlRequest) => void;
}

const controlLost = html`<small role="status" class="alarm"
  >rxraft start does not respond, so nodes can't be killed or started here. If it was restarted,
  open the new address that it has printed.</small
>`;

function heading(options: NodesOptions): TemplateResult {
  const { model, processes, isControlLost, send } = options;
  // A paused page may show another leader than the present one.
  const leader = options.player.isPlaying ? model.leader?.id : undefined;
  const killLeader = html`<button
    type="button"
    class="stop"
    ?disabled=${isControlLost}
    aria-disabled=${leader === undefined}
    @click=${() => {
      if (leader !== undefined) send({ type: 'stop', node: leader });
    }}
  >
    Kill the leader
  </button>`;
  return html`<h2>Nodes</h2>
    ${isControlLost ? controlLost : nothing} ${processes === null ? nothing : killLeader}`;
}

/** `cluster`: see `clusterAt`. */
export function nodesView(options: NodesOptions, cluster: History<LiveView>): TemplateResult {
  return html`<section class="nodes" aria-label="Nodes">
    <div class="heading">${heading(options)}</div>
    <table>
      <thead>
        <tr>
          <th>Node</th>
          <th class="what">Role</th>
          <th title="The last committed entry that it has">Committed</th>
          <th title="Entries of the leader that it has not acknowledged yet">Behind</th>
          <th class="applied" title="Committed entries that it has not applied yet">To apply</th>
          <th title="The time of a write">Disk</th>
          ${options.processes && html`<th><span class="hidden">Process</span></th>`}
        </tr>
      </thead>
      <tbody>
        ${cluster.nodes.map((id) => row(options, cluster, id))}
      </tbody>
    </table>
  </section>`;
}

function row(options: NodesOptions, cluster: History<LiveView>, id: string): TemplateResult {
  const { moment } = options.player;
  const view = latest(cluster.views.get(id) ?? [], moment);
  const status = view?.status;
  const process = options.processes?.[id];
  const address = options.model.nodes.get(id)?.address;
  const role = status ? view.role : 'unreachable';
  const leader = leadersAt(cluster, moment)[0]?.view;
  return html`<tr class="row ${role} ${termClass(view?.term ?? 0)}" data-node=${id}>
    <th scope="row" class="id" title="${address}${status ? `, process ${status.pid}` : ''}">
      ${id}
    </th>
    <td class="what">${status ? role : absence(options, id)}</td>
    <td class="number">${status ? view.commitIndex : '–'}</td>
    <td>${status && leader ? Math.max(0, leader.durableIndex - view.durableIndex) : '–'}</td>
    <td class="number applied">${status ? Math.max(0, status.commit - status.applied) : '–'}</td>
    <td class="disk">${status?.writeMs === undefined ? '–' : `${status.writeMs} ms`}</td>
    ${process === undefined ? nothing : buttons(options, id, process)}
  </tr>`;
}

/** Why a node has no status. The page knows that only for the present. */
function absence({ model, player, processes, isControlLost }: NodesOptions, id: string): string {
  if (!player.isPlaying) return 'no response';
  const node = model.nodes.get(id);
  if (node?.foreignStatus) return 'another history';
  const process = isControlLost ? undefined : processes?.[id];
  if (node?.isUnresponsive && (process === 'running' || process === undefined)) {
    return `no response for ${Math.floor((performance.now() - node.lastFrameAt) / 1000)} s`;
  }
  const texts = { frozen: 'frozen', stopped: 'killed', ended: 'restarting', running: 'starting' };
  return process === undefined ? 'unreachable' : texts[process];
}

function buttons(
  { send, isControlLost }: NodesOptions,
  node: string,
  process: ProcessState,
): TemplateResult {
  const button = (type: ControlRequest['type'], text: string, title: string): TemplateResult =>
    html`<button
      type="button"
      class=${type}
      title=${title}
      ?disabled=${isControlLost}
      aria-label="${text} ${node}"
      @click=${() => send({ type, node })}
    >
      ${text}
    </button>`;
  const kill = button('stop', 'Kill', 'kill -9: acknowledged writes are not lost');
  const freeze = button('freeze', 'Freeze', 'SIGSTOP: suspends the process; its sockets stay open');
  const thaw = button('thaw', 'Thaw', 'SIGCONT: the process continues');
  const start = button('start', 'Start', 'starts a new process with the same data');
  const first = { running: freeze, frozen: thaw, stopped: nothing, ended: nothing }[process];
  // "Kill" and "Start" are one element, so that it keeps the focus.
  return html`<td class="buttons">${first}${first === nothing ? start : kill}</td>`;
}
