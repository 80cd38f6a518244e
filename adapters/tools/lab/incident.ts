/** A part of what real nodes have done, as a text that fits into a test or an address. */
import type { RecordedTurn, ReplayedNode } from '../../trace/internal.js';
import { changesOf } from '../../trace/internal.js';
import { replay } from '../../trace/index.js';
import { recordedRun } from './recording.js';
import type { Run } from './run/history.js';

/**
 * Runs the nodes of an incident again, with this core, and returns what happened. `incident` comes
 * from the page of the lab ("Copy as test"), or is the text of a file of `rxraft node --record`.
 *
 * The nodes get the recorded timeouts, requests and messages. If a node acts differently than
 * recorded, the others receive its new messages instead. So a test fails while the bug is there:
 *
 *     const run = await rerun('H4sIAAAAAAAA…');
 *     expect(run.violations).toEqual([]);
 *
 * Rejects if the text is damaged, or if it is no recording.
 */
export async function rerun(incident: string): Promise<Run> {
  return recordedRun([incident.includes('{') ? incident : await unpack(incident)]);
}

/** How much time before and after the shown moment a link or a test includes. */
const spanMs = { before: 10_000, beforeIfBusy: 2000, after: 1000 };

/** A run with more messages is that of a busy cluster. */
const busyMessages = 10_000;

export const isBusy = (run: Run): boolean => run.messages.length > busyMessages;

interface Moment {
  readonly run: Run;
  readonly at: number;
  readonly recordings: readonly string[];
}

/** The incident around a moment of a recorded run. */
export async function incidentAround({ run, at, recordings }: Moment): Promise<string> {
  const beforeMs = isBusy(run) ? spanMs.beforeIfBusy : spanMs.before;
  const begin = (run.recordedAt ?? 0) + Math.max(0, at - beforeMs);
  const end = (run.recordedAt ?? 0) + Math.max(at, beforeMs) + spanMs.after;
  const part = await incidentOf(recordings, begin, end);
  const isViolated = run.events.some((event) => event.mark === 'violation' && event.at <= at);
  // The cause of a violation can be older. Without it the test would pass despite the bug.
  const lacksCause = isViolated && (await rerun(part)).violations.length === 0;
  return lacksCause ? incidentOf(recordings, 0, end) : part;
}

/**
 * A recording of the turns between two times, in milliseconds since 1970, packed as text. It begins
 * before the first message that was changed, and has the changes.
 */
export function incidentOf(
  recordings: readonly string[],
  from: number,
  to: number,
): Promise<string> {
  const changes = changesOf(recordings);
  const begin = Math.min(from, ...changes.map(({ at }) => at - beforeChangeMs));
  const begins = new Map<ReplayedNode, string>();
  const turns = new Map<ReplayedNode, RecordedTurn[]>();
  for (const { at, node, recorded, isStart } of replay(recordings)) {
    if (at > to) break;
    const list = turns.get(node);
    // Links and tests are shared, so they have no values.
    if (list !== undefined && recorded !== null) list.push({ ...recorded, values: undefined });
    // The node has its state after this turn.
    else if (at >= begin) {
      begins.set(node, node.lineAt(at, isStart));
      turns.set(node, []);
    }
  }
  const lines = [...begins].flatMap(([node, begin]) => [
    begin,
    JSON.stringify({ turns: turns.get(node), node: node.id }),
  ]);
  return pack([...lines, ...changes.map((change) => JSON.stringify(change))].join('\n'));
}

/** So each node has a state before the change, and most have had a turn. */
const beforeChangeMs = 1000;

/** Whether a link has an incident, and not a run of the lab. */
export const isIncident = (link: string): boolean => link.startsWith(`#${gzipBegin}`);

/** The first bytes of gzip, in base64. */
const gzipBegin = 'H4sI';

/** gzip, and then base64url, which needs no escapes in an address. */
async function pack(text: string): Promise<string> {
  const packed = new Blob([text]).stream().pipeThrough(new CompressionStream('gzip'));
  const bytes = new Uint8Array(await new Response(packed).arrayBuffer());
  const parts = Array.from(bytes, (byte) => String.fromCharCode(byte));
  return btoa(parts.join('')).replace(/\+/g, '-').replace(/\//g, '_').replace(/=+$/, '');
}

/** The recording in a text of `incidentOf`, or in a link with it. */
export async function unpack(text: string): Promise<string> {
  const base64 = text.replace(/[\s#]/g, '').replace(/-/g, '+').replace(/_/g, '/');
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  const unpacked = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'));
  return new Response(unpacked).text();
}
