/** What a leader on disk sends to a member that has to load all data, and the log that it keeps. */
import { ignoreElements, merge, Subject, tap } from 'rxjs';
import { expect, it } from 'vitest';
import { withFreshSnapshots } from '../../../adapters/node/replica/file/fresh-snapshot.js';
import { trailingLog } from '../../../adapters/node/replica/file/log-limits.js';
import type { NetworkAction } from '../../../lib/action.js';
import type { NetworkInput } from '../../../lib/input.js';
import type { TestAction, TestInput } from '../../lib/alphabet.js';
import { at, broadcast, call, received, reply, send, snapshotAt } from '../../lib/alphabet.js';

const install = { type: 'installSnapshot', term: 1, snapshot: snapshotAt(at(1, 5)) } as const;
const later = call('a', 1, { prev: at(1, 7), terms: [1] });

/** i, j: a snapshot for b, c. f: the first entries. E: later ones for both, e: for c. h: none. */
const actions: Record<string, TestAction> = {
  i: { ...install, to: 'b' },
  j: { ...install, to: 'c' },
  f: send('b', call('a', 1, { terms: [1] })),
  E: broadcast(['b', 'c'], later),
  e: broadcast(['c'], later),
  h: send('b', call('a', 1)),
};

/** b acknowledges, or refuses. */
const inputs: Record<string, TestInput> = {
  a: received(reply('b', 1, { last: at(1, 7) })),
  r: received(reply('b', 1, { last: at(1, 2), refused: true })),
};

// T: a snapshot begins, |: it ends, #: it fails. b, c: the core gets snapshotSent for this member.
it.each([
  ['sends a snapshot of 64 MiB with a short log', 3, 'iE', 'iE'],
  ['renews it before a longer log, and sends only heartbeats meanwhile', 4, 'ihE|iE', 'ThebiE'],
  ['sends a short log from its start', 16, 'fE', 'fE'],
  ['replaces a longer one by a snapshot', 17, 'fEhf|i', 'Tehbi'],
  ['takes one snapshot for two members', 4, 'ijE|ij', 'Tbcij'],
  ['sends the old snapshot if the new one fails', 4, 'i#i', 'Tbi'],
  ['repeats a broken transfer with the same snapshot', 4, 'i|iri', 'Tbii'],
  ['renews it for a member that falls behind again', 4, 'i|iai', 'TbiT'],
])('a leader %s', async (_, tailMiB, steps, expected) => {
  const action$ = new Subject<NetworkAction<string, string>>();
  const input$ = new Subject<NetworkInput<string, string>>();
  const endings: Record<string, () => void> = {};
  let seen = '';
  const onSent = (action: TestAction): void => {
    const text = JSON.stringify(action);
    seen += Object.keys(actions).find((name) => JSON.stringify(actions[name]) === text) ?? '?';
  };
  const network = withFreshSnapshots<string, string>(
    (sent$) => merge(sent$.pipe(tap(onSent), ignoreElements()), input$),
    {
      tailBytes: () => tailMiB << 20,
      sizeOf: () => 64 << 20,
      take: () => {
        seen += 'T';
        return new Promise((end, fail) => void Object.assign(endings, { '|': end, '#': fail }));
      },
    },
  );
  network(action$).subscribe((input) => (seen += input.type === 'snapshotSent' ? input.to : ''));
  for (const step of steps) {
    if (step in actions) action$.next(actions[step] as NetworkAction<string, string>);
    if (step in inputs) input$.next(inputs[step] as NetworkInput<string, string>);
    endings[step]?.();
    await Promise.resolve();
  }
  expect(seen).toBe(expected);
});

it.each([
  [120e6, 117_187, 30e6],
  [50e9, 250_000, 512 << 20],
])('a snapshot of %i bytes leaves %i entries or %i bytes', (size, entries, bytes) => {
  expect(trailingLog(size)).toEqual({ entries, bytes });
});
