/** Each adapter passes its acceptance suite with a `tap` before and after it. */
import type { OperatorFunction } from 'rxjs';
import { NEVER, noop, pipe, tap } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { clock, withoutCandidacy } from '../../../adapters/clock/index.js';
import { stateMachine } from '../../../adapters/state-machine/state-machine.js';
import {
  clockAcceptance,
  networkAcceptance,
  stateMachineAcceptance,
  storageAcceptance,
} from '../../../adapters/tools/index.js';
import { composable } from './parts.js';

const { stores, networks } = await composable();

const tapped = <A, B>(adapter: OperatorFunction<A, B>) => pipe(tap<A>(noop), adapter, tap<B>(noop));

/** The suites throw on failure; vitest is set to require an assertion. */
const test = (name: string, body: () => void | Promise<void>) =>
  it(name, async () => expect(await body()).toBeUndefined());

describe.each(['memoryStore', 'diskStore', 'indexedDbStore'] as const)('%s', (name) => {
  storageAcceptance(test, () => {
    const open = stores[name]();
    return {
      open: () => open().then((store) => ({ ...store, storage: tapped(store.storage) }) as never),
    };
  });
});

describe.each(['memoryNetwork', 'broadcastChannel', 'websocketNetwork'] as const)('%s', (name) => {
  networkAcceptance(test, async () => {
    const connect = await networks[name]();
    return {
      adapter: (id) => tapped(connect(id, {} as never)),
      command: (number) => ({ number }) as never,
      data: (number) => new Map([[number, 'data']]) as never,
    };
  });
});

describe.each([
  ['clock', clock],
  ['withoutCandidacy', (options) => withoutCandidacy(NEVER, clock(options))],
] satisfies [string, typeof clock][])('%s', (_, create) => {
  clockAcceptance(test, (scheduler) => ({
    clock: tapped(
      create({ electionTimeoutMs: { minimum: 100, jitter: 50 }, heartbeatMs: 20, scheduler }),
    ),
    minimumMs: 100,
    maximumMs: 150,
    heartbeatMs: 20,
  }));
});

describe('stateMachine', () => {
  stateMachineAcceptance(test, () => {
    const list = stateMachine({
      reducer: (state: readonly number[], command: number) => ({
        state: [...state, command],
        result: state.length + 1,
      }),
      initialState: [],
      snapshotEvery: { entries: 100 },
    });
    return {
      adapter: tapped(list.adapter),
      batch: (numbers) => numbers,
      applied: () => list.state,
      data: (numbers) => numbers,
      propose: list.dispatch,
      read: list.read,
    };
  });
});
