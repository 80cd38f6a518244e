/** A bare `stateMachine` in a process with a small heap. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { expect, it } from 'vitest';

/** A number adds that many records, 'swap' replaces some, and any other value adds itself. */
const prelude = `
  import { filter, firstValueFrom, share, tap } from 'rxjs';
  import { loop, raft, selectRole } from './lib/index.js';
  import { clock } from './adapters/clock/index.js';
  import { memoryNetwork } from './adapters/network/memory-network.js';
  import { stateMachine } from './adapters/state-machine/state-machine.js';
  import { memoryStore } from './adapters/storage/memory-store.js';
  const rows = (length) => Array.from({ length }, (_, id) => ({ id, name: 'customer-' + id }));
  const next = (list, command) => {
    if (command === 'clear') return [];
    if (command === 'swap') return [...list.slice(1), rows(1000)];
    return [...list, typeof command === 'number' ? rows(command) : command];
  };
  const machine = stateMachine({
    initialState: [],
    reducer: (list, command) => ({ state: next(list, command), result: null }),
    shrinksState: (command) => command === 'clear',
  });
  const { recovered, storage } = memoryStore();
  const network = memoryNetwork().node('a');
  const adapters = { clock: clock(), storage, network, stateMachine: machine.adapter };
  const core = raft({ id: 'a', initialVoters: ['a'], ...recovered });
  let snapshots = 0;
  const counting = tap(({ type, snapshot }) => (snapshots += type === 'persist' && !!snapshot));
  const role$ = loop(core, adapters).pipe(counting, selectRole(), share());
  const node = role$.subscribe();
  await firstValueFrom(role$.pipe(filter((role) => role === 'leader')));
  const outcomeOf = (command) => machine.dispatch(command).then(() => 'ok', ({ name }) => name);
  /** Returns the names of all outcomes. Each caller ends at its first refusal. */
  const send = async (callers, count, command) => {
    const seen = new Set();
    const call = async () => {
      for (let outcome = 'ok'; outcome === 'ok' && count-- > 0; seen.add(outcome)) {
        outcome = await outcomeOf(command());
      }
    };
    await Promise.all(Array.from({ length: callers }, call));
    return [...seen].sort();
  };
`;

/** Returns the value of the body of an async function. The process must end by itself. */
async function run(body: string): Promise<unknown> {
  const ending = `
    console.log(JSON.stringify(await (async () => { ${body} })()));
    node.unsubscribe();`;
  const { outputFiles } = await build({
    stdin: { contents: prelude + ending, resolveDir: '.' },
    bundle: true,
    packages: 'external',
    format: 'esm',
    write: false,
  });
  const flags = ['--max-old-space-size=150', '--input-type=module'];
  const running = promisify(execFile)(process.execPath, flags, { env: {}, timeout: 60_000 });
  running.child.stdin?.end(outputFiles[0]?.text);
  return JSON.parse((await running).stdout);
}

it.each([
  ['large commands of one caller', 1, 'rows(2000)'],
  ['records that the reducer creates, for many callers', 64, '300'],
  ['bytes', 16, 'new Uint8Array(200_000)'],
])('%s fill the state, which takes commands again once it has shrunk', async (_, callers, make) => {
  const outcomes = await run(`
    const filling = await send(${callers}, 20_000, () => ${make});
    return [filling, await outcomeOf('clear'), await outcomeOf(1), machine.state.length];`);
  expect(outcomes).toEqual([['StateFull', 'ok'], 'ok', 'ok', 1]);
});

it('of a batch for a full state, only the commands that shrink it are applied', async () => {
  const outcomes = await run(`
    await send(1, 20_000, () => 2000);
    machine.requests.hold();
    const batch = [1, 'clear', 2].map(outcomeOf);
    machine.requests.release();
    return [await Promise.all(batch), machine.state];`);
  expect(outcomes).toEqual([['StateFull', 'ok', 'StateFull'], []]);
});

it('takes a snapshot when the log has a sixteenth of a small heap', async () => {
  const counts = await run(`
    const log = async (megabytes) => {
      await send(1, 10 * megabytes, () => 'x'.repeat(100_000));
      await outcomeOf('clear');
      return snapshots;
    };
    return [await log(9), await log(2)];`);
  expect(counts).toEqual([0, 1]);
});

it('a state that fits refuses nothing, however much garbage its commands leave', async () => {
  const outcomes = await run(`
    return [await send(1, 300, () => 1000), await send(16, 2000, () => 'swap')];`);
  expect(outcomes).toEqual([['ok'], ['ok']]);
});
