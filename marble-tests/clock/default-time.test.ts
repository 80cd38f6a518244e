/** Without the option `scheduler`, the parts of a node follow the time of a diagram. */
import type { SchedulerLike } from 'rxjs';
import { filter, map, merge, Subject, switchMap } from 'rxjs';
import { describe, it } from 'vitest';
import { clock, turnScheduler } from '../../adapters/clock/index.js';
import { valueCodec } from '../../adapters/codec/index.js';
import { channelNetwork } from '../../adapters/network/channel/channel-network.js';
import { subjectChannel } from '../../adapters/network/channel/subject-channel.js';
import { customReplica } from '../../adapters/node/reducer/custom-replica.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { memoryStore } from '../../adapters/storage/memory-store.js';
import { loop, raft, selectRole } from '../../lib/index.js';
import { marbles } from '../marbles.js';

const initialVoters = ['a', 'b'];
const sums = {
  reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
  initialState: 0,
};

function adaptersOf<C, S>(id: string, relay$: Subject<string>) {
  const codecs = { commands: valueCodec<C>(), snapshots: valueCodec<S>() };
  return {
    network: channelNetwork({ cluster: 'sums', id, ...codecs, channels: subjectChannel(relay$) }),
    clock: clock({ random: () => (id === 'a' ? 0.25 : 1) }),
  };
}

function leaders(options: { scheduler?: SchedulerLike } = {}) {
  const relay$ = new Subject<string>();
  const nodes = initialVoters.map((id) => {
    const { recovered, storage } = memoryStore<readonly number[], number>();
    return loop(raft({ id, initialVoters, ...recovered }, options.scheduler), {
      ...adaptersOf<readonly number[], number>(id, relay$),
      storage,
      stateMachine: stateMachine({ ...sums, ...options }).adapter,
    }).pipe(
      selectRole(),
      filter((role) => role === 'leader'),
      map(() => id),
    );
  });
  return merge(...nodes);
}

describe('loops on a Subject', () => {
  it(
    'elect a leader, and let the diagram end',
    marbles((m) => m.expect(leaders()).toBeObservable('500ms a')),
  );

  it(
    'make batches with turnScheduler',
    marbles((m) => {
      m.expect(leaders({ scheduler: turnScheduler }), '^ 1s !').toBeObservable('500ms a');
    }),
  );

  it('may be assembled before the diagram', () => {
    const leader$ = leaders();
    marbles((m) => m.expect(leader$, '^ 1s !').toBeObservable('500ms a'))();
  });
});

it(
  'a custom replica forwards a command to its leader',
  marbles((m) => {
    const relay$ = new Subject<string>();
    const start = (id: string) => {
      const adapters = adaptersOf<Uint8Array, Uint8Array>(id, relay$);
      return customReplica({ id, initialVoters, ...sums, ...adapters, store: memoryStore() });
    };
    start('a');
    const { dispatch } = start('b');
    m.expect(m.cold('1s x').pipe(switchMap(() => dispatch(2)))).toBeObservable('1s s', { s: 2 });
  }),
);
