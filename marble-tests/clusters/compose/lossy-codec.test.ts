/** No node of `loop` applies a command that the codec of its store or its network changes. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { filter, firstValueFrom, ignoreElements, Subject } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { clock } from '../../../adapters/clock/clock.js';
import type { Codec } from '../../../adapters/codec/values.js';
import { valueCodec } from '../../../adapters/codec/values.js';
import {
  channelNetwork,
  subjectChannel,
} from '../../../adapters/network/channel/channel-network.js';
import type { Reducer } from '../../../adapters/state-machine/state-machine.js';
import { stateMachine } from '../../../adapters/state-machine/state-machine.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import { ConfigError, loop, raft, selectRole, shareNode } from '../../../lib/index.js';
import { json } from '../../codec/commands.js';
import { outcomeOf } from '../../stepped-time.js';

type Batch = readonly object[];

const codecs = { cluster: 'c', commands: json as Codec<Batch>, snapshots: valueCodec<number>() };
const counter = {
  reducer: ((count) => ({ state: count + 1, result: count + 1 })) as Reducer<
    number,
    object,
    number
  >,
  initialState: 0,
};
const change = 'command.at is a Date, but comes back as a text';

it("the leader refuses it for a store's codec, and goes on", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-lossy-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const store = await diskStore({ ...codecs, folder, node: 'a' });
  onTestFinished(() => store.close());
  const { recovered, storage } = store;
  const { adapter, dispatch } = stateMachine(counter);
  const action$ = loop(raft({ id: 'a', initialVoters: ['a'], ...recovered }), {
    clock: clock({ heartbeatMs: 5, electionTimeoutMs: { minimum: 10, jitter: 1 } }),
    network: ignoreElements(),
    storage,
    stateMachine: adapter,
  }).pipe(shareNode());
  const running = action$.subscribe();
  onTestFinished(() => running.unsubscribe());
  await firstValueFrom(
    action$.pipe(
      selectRole(),
      filter((role) => role === 'leader'),
    ),
  );
  expect(await dispatch({ at: new Date(0) }).catch(String)).toContain(`NotApplied: ${change}`);
  expect(await dispatch({ at: 0 })).toBe(1);
});

it("the leader ends for a network's codec, and the others go on", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const socket$ = new Subject<string>();
  const errors: unknown[] = [];
  const ids = ['a', 'b', 'c'];
  const machines = ids.map((id) => {
    const { recovered, storage } = memoryStore<Batch, number>();
    const machine = stateMachine(counter);
    const running = loop(raft({ id, initialVoters: ids, ...recovered }), {
      clock: clock(),
      network: channelNetwork({ ...codecs, id, channels: subjectChannel(socket$) }),
      storage,
      stateMachine: machine.adapter,
    }).subscribe({ error: (error: unknown) => errors.push(error) });
    onTestFinished(() => running.unsubscribe());
    return machine;
  });
  const send = async (command: object): Promise<void> => {
    await vi.advanceTimersByTimeAsync(10_000);
    await outcomeOf(Promise.allSettled(machines.map(({ dispatch }) => dispatch(command))));
    await vi.advanceTimersByTimeAsync(1000);
  };
  await send({ at: new Date(0) });
  expect(errors).toEqual([expect.any(ConfigError)]);
  expect(String(errors)).toContain(change);
  await send({ at: 0 });
  expect(machines.map(({ state }) => state).sort()).toEqual([0, 1, 1]);
});
