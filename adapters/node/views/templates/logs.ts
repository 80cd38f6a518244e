/** The view "Logs": the log of each node, and the copies of each entry. */
import type { TemplateResult } from 'lit/html.js';
import { html } from 'lit/html.js';
import type { ClusterConfig } from '../../../../lib/index.js';
import { isVoter } from '../../../../lib/index.js';
import { hasQuorum } from '../../../../lib/internal.js';
import type { History, LogCell, NodeAt, NodeView } from '../history.js';
import { lastIndexOf, nodesAt, termClass } from '../history.js';
import { newestConfig } from '../majorities.js';

/**
 * Shows the newest entries. `countsCopies` needs the logs of exactly one moment, which live nodes
 * do not report.
 */
export function logsView(run: History, at: number, { countsCopies = true } = {}): TemplateResult {
  const rows = nodesAt(run, at);
  const config = newestConfig(rows);
  const columns = Math.min(7, Math.floor((innerWidth - 130) / 52));
  const last = Math.max(...rows.map(({ view }) => lastIndexOf(view)), columns);
  const indexes = Array.from({ length: columns }, (_, place) => last - columns + 1 + place);
  return html`<h2>Logs <small>each node’s list of changes</small></h2>
    <table>
      <thead>
        <tr>
          <th scope="col"><span class="hidden">Node</span></th>
          ${indexes.map((index) => html`<th scope="col">${index}</th>`)}
        </tr>
      </thead>
      <tbody>
        ${rows.map(
          ({ id, view }) =>
            html`<tr class=${view.state}>
              <th scope="row">${id} <small>${roleOf(view, isVoter(config, id))}</small></th>
              ${cellsView(view, indexes)}
            </tr>`,
        )}
        <tr class="copies" ?hidden=${!countsCopies}>
          <th scope="row">on disks</th>
          ${indexes.map((index) => copiesView(rows, config, index))}
        </tr>
      </tbody>
    </table>
    <p class="key">
      <span><i class="cell committed t1"></i>committed</span>
      <span><i class="cell open t1"></i>not known to be committed</span>
      <span ?hidden=${!countsCopies}><i class="cell open unwritten t1"></i>not on disk yet</span>
      <span ?hidden=${run.recordedAt !== null}
        >“nodes” lists the members, “term” marks a new leader</span
      >
    </p>`;
}

/** A vote counts before the log of its node has that change. */
function roleOf({ state, role }: NodeView, hasVote: boolean): string {
  if (state !== 'up') return state;
  if (role === 'follower') return hasVote ? '' : 'no vote';
  return role === 'leader' ? 'leads' : 'asks';
}

function entryAt(view: NodeView, index: number): LogCell | undefined {
  return view.log[index - view.snapshotIndex - 1];
}

function cellsView(view: NodeView, indexes: readonly number[]): unknown {
  const last = lastIndexOf(view);
  if (last === 0 || indexes.includes(last)) return indexes.map((index) => cellView(view, index));
  return html`<td colspan=${indexes.length}>
    <span class="cell snapshot">up to entry ${last}</span>
  </td>`;
}

function cellView(view: NodeView, index: number): TemplateResult {
  if (index <= view.snapshotIndex) {
    return html`<td><span class="cell snapshot" title="In the snapshot">⋯</span></td>`;
  }
  const entry = entryAt(view, index);
  if (entry === undefined) return html`<td><span class="cell none"></span></td>`;
  const isCommitted = index <= view.commitIndex;
  const classes = [
    ...['cell', entry.kind, termClass(entry.term), isCommitted ? 'committed' : 'open'],
    ...(index > view.durableIndex ? ['unwritten'] : []),
  ];
  // A recording has the sizes of commands, a trace has digests.
  const [, size] = /^of (\d+) bytes$/.exec(entry.text) ?? [];
  const digest = size === undefined ? entry.text.slice(0, 4) : `${size} B`;
  const write = entry.text.replace(' = ', '=');
  const texts = {
    command: write.length > 7 ? `…${write.slice(-5)}` : write,
    digest,
    term: `term ${entry.term}`,
    config: 'nodes',
  };
  const title = {
    command: `${entry.text}, written in term ${entry.term}`,
    digest: `The command ${entry.text}, written in term ${entry.term}`,
    term: `The leader of term ${entry.term} begins`,
    config: `The nodes of the cluster: ${entry.text}`,
  };
  const label = `${texts[entry.kind]}, ${isCommitted ? 'committed' : 'not committed'}`;
  return html`<td>
    <span class=${classes.join(' ')} role="img" aria-label=${label} title=${title[entry.kind]}
      >${texts[entry.kind]}</span
    >
  </td>`;
}

/** On how many disks each entry with this index is. */
function copiesView(rows: readonly NodeAt[], config: ClusterConfig, index: number): TemplateResult {
  const voters = rows.filter(({ id }) => isVoter(config, id));
  const terms = new Map<string, number | null>();
  for (const { id, view } of voters) {
    // A snapshot has only committed entries, which are equal everywhere.
    if (index <= view.durableIndex) terms.set(id, entryAt(view, index)?.term ?? null);
  }
  const known = [...new Set(terms.values())].filter((term) => term !== null).sort((a, b) => b - a);
  return html`<td>
    ${(known.length === 0 && terms.size > 0 ? [0] : known).map((term, place) => {
      const hasCopy = (id: string): boolean =>
        terms.get(id) === term || (terms.get(id) === null && place === 0);
      const copies = voters.filter(({ id }) => hasCopy(id)).length;
      const classes = `${termClass(term)} ${hasQuorum(config, hasCopy) ? 'majority' : ''}`;
      return html`<span class=${classes}>${copies} of ${voters.length}</span>`;
    })}
  </td>`;
}
