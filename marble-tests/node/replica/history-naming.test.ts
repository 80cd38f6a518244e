/** When a leader logs the identity of its history. */
import { asyncScheduler } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { keyValueMachine } from '../../../adapters/data/key-value/machine.js';
import { clusterOf } from '../../../lib/cluster-config.js';
import type { LogEntries } from '../../../lib/entries.js';
import { appendEntries, emptyEntries } from '../../../lib/entries.js';
import { Store } from '../../../adapters/data/store/store.js';
import { StatusTracker } from '../../../adapters/node/replica/status.js';
import type { NodeStatus } from '../../../adapters/node/replica/protocol.js';
import { HistoryNaming } from '../../../adapters/node/replica/duties/history-naming.js';
import { historyNote } from '../../../adapters/node/replica/state/notes.js';
import { ReplicatedState } from '../../../adapters/node/replica/state/replicated-state.js';

const noBatch: LogEntries<string> = emptyEntries({ term: 1, index: 2 });
const batch = appendEntries(noBatch, { type: 'command', command: 'x' });
const random: unknown = expect.stringMatching(/^[0-9a-f]{16}$/);

/** Elects a node after these writes, and returns the identities that it logs. */
function lead(writes: readonly (typeof batch)[], member: Partial<NodeStatus> = {}): unknown[] {
  vi.useFakeTimers();
  const logged: unknown[] = [];
  const notes = new Map<string, string>();
  const tracker = new StatusTracker('a');
  const status = { leader: 'a', term: 2, applied: 4, ...member };
  const naming = new HistoryNaming({
    tracker,
    scheduler: asyncScheduler,
    askMembers: async () => new Map([['b', status as NodeStatus]]),
    node: {
      notes: () => notes,
      confirm: async () => tracker.onApplied(4),
      logNote: async ({ note, value }) => [logged.push(value), notes.set(note, value ?? '')],
    },
  });
  const running = naming.run$.subscribe();
  onTestFinished(() => {
    running.unsubscribe();
    vi.useRealTimers();
  });
  for (const entries of writes) naming.onStored({ snapshot: null, entries });
  tracker.onAction({ type: 'configChanged', config: clusterOf(['a', 'b']), index: 1 });
  for (const each of [naming, tracker]) {
    each.onAction({ type: 'roleChanged', role: 'leader', currentTerm: 2, leaderId: 'a' });
  }
  return logged;
}

it.each([
  ['no batch', [noBatch], [random]],
  ['a batch', [batch], []],
  ['a batch that was cut off', [batch, noBatch], [random]],
])('a new leader names only a log without batches at once: %s', (_, writes, expected) => {
  expect(lead(writes)).toEqual(expected);
});

it.each([
  ['is named once', {}, [random]],
  ['keeps the identity that a member has', { history: 'kept' }, ['kept']],
  ['waits for a member that is behind', { applied: 3 }, []],
  ['ignores a node that follows another leader', { leader: 'c', history: 'other' }, []],
])('an older log %s', async (_, member, expected) => {
  const logged = lead([batch], member);
  await vi.advanceTimersByTimeAsync(5000);
  expect(logged).toEqual(expected);
});

it('neither a later entry nor a snapshot without it changes the identity', async () => {
  const state = new ReplicatedState(keyValueMachine(new Store()));
  const nameless = [...state.snapshot()];
  for (const [offset, value] of ['first', null, 'second'].entries()) {
    state.apply({ note: historyNote, value }, { term: 1, index: 3, offset });
  }
  (await state.restore(nameless))();
  expect(state.notes.get(historyNote)).toBe('first');
});
