/** Under Jest and zone.js, a promise may be no instance of the global `Promise`. */
import { runInNewContext } from 'node:vm';
import { filter, firstValueFrom, ignoreElements } from 'rxjs';
import { expect, it } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { customReplica } from '../../adapters/node/reducer/custom-replica.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { memoryStore } from '../../adapters/storage/memory-store.js';
import { loop, ofType, raft } from '../../lib/index.js';

const Foreign = runInNewContext('Promise') as PromiseConstructor;
const counter = {
  reducer: (sum: number) => ({ state: sum + 1, result: sum + 1 }),
  initialState: 7,
};
const alone = { id: 'a', initialVoters: ['a'], network: ignoreElements() };
const quick = clock({ heartbeatMs: 5, electionTimeoutMs: { minimum: 10, jitter: 1 } });

it('a snapshot has the value of a promise of another realm', async () => {
  const { adapter } = stateMachine({
    ...counter,
    snapshotEvery: { entries: 1 },
    save: (sum) => Foreign.resolve(sum),
    load: (sum) => sum,
  });
  const { storage } = memoryStore<readonly unknown[], number>();
  const action$ = loop(raft(alone), { ...alone, clock: quick, storage, stateMachine: adapter });
  const saved$ = action$.pipe(
    ofType('persist'),
    filter(({ snapshot }) => snapshot !== null),
  );
  expect((await firstValueFrom(saved$)).snapshot?.data).toBe(7);
});

it('a replica awaits a store of another realm', async () => {
  const store = Foreign.resolve(memoryStore<Uint8Array, Uint8Array>());
  const node = customReplica({ ...alone, ...counter, clock: quick, store });
  expect(await node.dispatch(null)).toBe(8);
  await node.stop();
});
