/** Says why leaders change. It needs the whole history: a slow write can end after its effects. */
import type { History, NodeView, RunEvent } from '../../../node/views/internal.js';
import { lastIndexOf, latest, nodesAt, sentBetween } from '../../../node/views/internal.js';
import { sentences } from './sentences.js';

/** Slower writes to the disk are reported. */
export const slowWriteMs = 200;

/** Leaves a sentence as it is if the history does not show the cause. */
export function withCauses<Run extends History>(run: Run): Run {
  /** By term: the disk that made its leader step down. */
  const disks = new Map<number, string | null>();
  const events = run.events.map((event) => {
    const { node, term, at, text } = event;
    if (node === null) return event;
    if (text === sentences.lostMajority(node).text) {
      const cause = slowDiskOf(run, node, at);
      disks.set(term, cause);
      return cause === null ? event : { ...event, text: `${cause}, so ${node} stops leading.` };
    }
    if (text !== sentences.candidate(node, term).text) return event;
    const cause = disks.get(term - 1) ?? missingLeaderOf(run, event);
    if (cause === null) return event;
    return { ...event, text: `${cause}, so ${node} asks all for their votes in term ${term}.` };
  });
  return { ...run, events };
}

/** The leader has waited for its own disk, while a majority answered. */
function slowDiskOf(run: History, id: string, at: number): string | null {
  const views = run.views.get(id) ?? [];
  const durable = latest(views, at)?.durableIndex;
  const isWaiting = (view: NodeView): boolean =>
    view.durableIndex === durable && lastIndexOf(view) > durable;
  const begin = views.find(isWaiting)?.at ?? at;
  const answers = sentBetween(run, (begin + at) / 2, at).filter(
    ({ to, isLost }) => to === id && !isLost,
  );
  const reached = new Set([id, ...answers.map(({ from }) => from)]);
  const voters = nodesAt(run, at).filter(({ view }) => view.isVoter);
  if (at - begin < slowWriteMs || 2 * reached.size <= voters.length) return null;
  const end = views.find((view) => view.at > at && (!isWaiting(view) || view.state !== 'up'));
  const ms = end?.state === 'up' ? Math.round(end.at - begin) : `over ${Math.floor(at - begin)}`;
  return `The disk of ${id} takes ${ms} ms for a write`;
}

/** What has become of the leader of the term before. */
function missingLeaderOf(run: History, { node, term, at }: RunEvent): string | null {
  const leader = nodesAt(run, at).find(
    ({ view }) => view.role === 'leader' && view.term === term - 1,
  );
  if (leader === undefined) return null;
  if (leader.view.state !== 'up') return `The leader ${leader.id} is ${leader.view.state}`;
  const sent = sentBetween(run, at - 1000, at).filter(
    ({ from, to }) => from === leader.id && to === node,
  );
  return sent.at(-1)?.isLost === true ? `Messages of the leader ${leader.id} are lost` : null;
}
