/** Prints a run as a test with a marble diagram, and replays such a diagram. */
import type { Observable } from 'rxjs';
import { defer, map, merge, mergeMap, take } from 'rxjs';
import type { LogEntries, LogPosition, NodeId, Snapshot } from '../../../lib/index.js';
import { lastPosition } from '../../../lib/index.js';
import { scenarioNamed } from './catalog.js';
import type { Envelope, Mark } from './events.js';
import { markOf } from './events.js';
import type { Run } from './search.js';
import { cached } from './steps.js';

/** One line for each node, and one frame for each event. A capital letter is a message. */
export function diagramOf(run: Run): {
  readonly lines: Record<NodeId, string>;
  readonly messages: Record<string, string>;
} {
  const letters = new Map<string, string>();
  // After Z, the capitals continue in Cyrillic.
  const nextLetter = (): string =>
    String.fromCharCode(letters.size < 26 ? 0x41 + letters.size : 0x460 + 2 * (letters.size - 26));
  const marbles = run.map(
    ({ event }) => markOf(event) ?? cached(letters, describe(event as Envelope), nextLetter),
  );
  const lineOf = (id: NodeId): string =>
    marbles.map((marble, frame) => (run[frame]?.id === id ? marble : '-')).join('');
  const ids = [...new Set(run.map(({ id }) => id))].sort();
  return {
    lines: Object.fromEntries(ids.map((id) => [id, lineOf(id)])),
    messages: Object.fromEntries([...letters].map(([text, letter]) => [letter, text])),
  };
}

/** A test for `found.test.ts`. It fails until the bug is fixed. */
export function formatTest(name: string, rule: string, run: Run): string {
  const { lines, messages } = diagramOf(run);
  return [
    'it(',
    `  ${JSON.stringify(`never: ${rule}`).replace(/^"([^']*)"$/, "'$1'")},`,
    '  marbles((m) => {',
    '    const messages = {',
    ...Object.entries(messages).map(([letter, text]) => `      ${letter}: '${text}',`),
    '    };',
    '    const nodes = {',
    ...Object.entries(lines).map(([id, line]) => `      ${id}: m.hot('${line}'),`),
    '    };',
    `    m.expect(violationIn('${name}', nodes, messages)).toBeObservable('');`,
    '  }),',
    ');',
  ].join('\n');
}

/**
 * Replays a diagram from the prepared state, and emits the first rule that it breaks. A message
 * arrives only if its sender has sent it in this replay, so a fixed node gets no forged one.
 */
export function violationIn(
  name: string,
  nodes: Readonly<Record<NodeId, Observable<string>>>,
  messages: Readonly<Record<string, string>>,
): Observable<string> {
  const lines = Object.entries(nodes).map(([id, marble$]) =>
    marble$.pipe(map((marble) => ({ id, marble }))),
  );
  return defer(() => {
    const cluster = scenarioNamed(name).prepare();
    return merge(...lines).pipe(
      mergeMap(({ id, marble }) => {
        const text = messages[marble];
        if (text === undefined) return cluster.perform(id, cluster.eventOf(marble as Mark));
        const envelope = cluster.inFlight.find((each) => each.to === id && describe(each) === text);
        return envelope === undefined ? [] : cluster.perform(id, envelope);
      }),
      take(1),
    );
  });
}

/** For example `requestVoteCall from a term 2 lastPosition 1.3`, with the index 3 of term 1. */
function describe({ input }: Envelope): string {
  const { type, ...fields } = input.type === 'received' ? input.message : input;
  const words = Object.entries(fields).flatMap(([name, value]: [string, unknown]) => {
    if (name === 'priority' || name === 'clusterId' || value === false) return [];
    return value === true ? [name] : [name, formatValue(value)];
  });
  return [type, ...words].join(' ');
}

function formatValue(value: unknown): string {
  if (typeof value === 'string' || typeof value === 'number') return String(value);
  if (Array.isArray(value)) return value.join('');
  const part = value as LogPosition | LogEntries | Snapshot;
  if ('position' in part) return formatValue(part.position);
  if ('index' in part) return `${part.term}.${part.index}`;
  return `after ${formatValue(part.prevPosition)} to ${formatValue(lastPosition(part))}`;
}
