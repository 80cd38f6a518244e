/** A command is what it was at the call, whatever the caller does with its objects afterwards. */
import { firstValueFrom, NEVER, VirtualTimeScheduler } from 'rxjs';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { byteCodec } from '../../adapters/codec/values.js';
import type { StateMachineOptions } from '../../adapters/state-machine/state-machine.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { KeyValueCluster } from '../../adapters/tools/testing/key-value-cluster.js';
import { ReplicaCluster } from '../../adapters/tools/testing/replica-cluster.js';
import { outcomeOf } from '../stepped-time.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** The log entries for a command that is changed within the turn of its call. */
function proposed<C>(
  command: C,
  change: () => void,
  options: Pick<StateMachineOptions<null, C, null, unknown>, 'pack' | 'unpack'> = {},
): unknown[] {
  const scheduler = new VirtualTimeScheduler();
  const reducer = () => ({ state: null, result: null });
  const machine = stateMachine<null, C, null, unknown>({
    reducer,
    initialState: null,
    scheduler,
    ...options,
  });
  const entries: unknown[] = [];
  machine
    .adapter(NEVER)
    .subscribe((input) => 'commands' in input && entries.push(...input.commands));
  void machine.dispatch(command);
  change();
  scheduler.flush();
  return entries;
}

it('a state machine copies plain data, also behind a proxy', () => {
  const filled = () => ({ tags: ['a'], file: Uint8Array.of(1), due: new Date(1) });
  const form = filled();
  const clear = () => [form.tags.pop(), form.file.fill(0), form.due.setTime(0)];
  expect(proposed(new Proxy(form, {}), clear)).toStrictEqual([[filled()]]);
});

it('a state machine packs a class instance at the call', () => {
  const query = new URLSearchParams('a=1');
  const codec = { pack: String, unpack: (text: unknown) => [new URLSearchParams(String(text))] };
  expect(proposed(query, () => query.delete('a'), codec)).toEqual(['a=1']);
});

it('a replica keeps the bytes of commands that wait for a leader or a subscriber', async () => {
  const node = new ReplicaCluster({
    initialState: null,
    reducer: (state: null, [first]: Uint8Array) => ({ state, result: first }),
    codecs: { commands: byteCodec },
  }).node('b');
  const bytes = Uint8Array.of(7);
  const [result, result$] = [node.dispatch(bytes), node.dispatch$(bytes)];
  bytes.fill(0);
  expect(await outcomeOf(Promise.all([result, firstValueFrom(result$)]))).toEqual([7, 7]);
});

it('a key-value store keeps a transaction and a range until they are subscribed', async () => {
  const store = new KeyValueCluster().node('a');
  const [step, range] = [{ put: 'key', value: 'hello' }, { prefix: 'old' }];
  const writes = [store.transaction$({ operations: [step] }), store.deleteRange$(range)];
  [step.value, range.prefix] = ['', 'k'];
  for (const write$ of writes) await outcomeOf(firstValueFrom<unknown>(write$));
  expect(await outcomeOf(store.get('key'))).toBe('hello');
});

it('a replica warns once if the command of a kept dispatch$ has changed', async () => {
  const onWarning = vi.fn();
  const reducer = (state: null, { theme }: { theme: string }) => ({ state, result: theme });
  const node = new ReplicaCluster({ initialState: null, reducer, onWarning }).node('b');
  const form = { theme: 'light' };
  const save$ = node.dispatch$(form);
  await outcomeOf(firstValueFrom(save$));
  expect(onWarning).not.toHaveBeenCalled();
  for (const theme of ['dark', 'blue']) {
    form.theme = theme;
    expect(await outcomeOf(firstValueFrom(save$))).toBe('light');
  }
  expect(onWarning.mock.calls).toEqual([[expect.stringContaining('defer(() => dispatch$(…))')]]);
});

it('a key-value store warns of each kind of kept write whose arguments have changed', async () => {
  const onWarning = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => onWarning.mockRestore());
  const store = new KeyValueCluster().node('a');
  const [options, step, range] = [{ ttlMs: 9000 }, { put: 'key', value: 'a' }, { prefix: 'old' }];
  const writes = [
    store.put$('key', 'a', options),
    store.compareAndSet$('key', 'a', 'a', options),
    store.transaction$({ operations: [step] }),
    store.deleteRange$(range),
  ];
  const sendAll = () =>
    outcomeOf(Promise.all(writes.map((each$) => firstValueFrom<unknown>(each$))));
  await sendAll();
  expect(onWarning).not.toHaveBeenCalled();
  [options.ttlMs, step.value, range.prefix] = [5000, 'b', 'other'];
  await sendAll();
  expect(String(onWarning.mock.calls).match(/(?<=argument of )\S+/g)).toEqual([
    'put$',
    'compareAndSet$',
    'transaction$',
    'deleteRange$',
  ]);
});
