/**
 * Migrates and opens the LevelDB folders that release 0.1 (47d1d0d) wrote. Each has a snapshot, and
 * commands behind it. The counters got 1 to 12. The store got the keys 1 to 12, and lost key 2.
 */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { ignoreElements } from 'rxjs';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { loop, raft } from '../../lib/index.js';
import { clock } from '../../adapters/clock/clock.js';
import { byteCodec, valueCodec } from '../../adapters/codec/values.js';
import { customReplica } from '../../adapters/node/reducer/custom-replica.js';
import { replica } from '../../adapters/node/reducer/replica.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';
import { cleanUp, Run, temporaryFolder, untilReady } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { fromBase64, Records } from './records.js';

afterEach(cleanUp);

const recorded = new Records<Record<string, Record<string, string>>>('level-db.json').read('0.1.0');
const counter = {
  initialState: 0,
  reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
};

function unpack(name: string, folder = temporaryFolder()): string {
  mkdirSync(folder, { recursive: true });
  for (const [file, text] of Object.entries(recorded[name] ?? {})) {
    writeFileSync(join(folder, file), gunzipSync(fromBase64(text)));
  }
  return folder;
}

async function migrate(folder: string): Promise<{ code: number | null; output: string }> {
  const run = new Run(['migrate', '--data', folder]);
  return { code: (await run.ended).code, output: run.output };
}

async function migrated(name: string, advice: string): Promise<string> {
  const folder = unpack(name);
  const { code, output } = await migrate(folder);
  expect(output).toContain(advice);
  expect(code).toBe(0);
  return folder;
}

/** The answers to two old requests, from the snapshot and from the log, and to a new one. */
async function expectCounted(node: ReturnType<typeof replica<number, number, number>>) {
  const add = (by: number) => node.dispatch(by, { requestId: `add ${by}` });
  expect([await add(2), await add(12), await add(100)]).toEqual([3, 78, 178]);
  await node.stop();
}

it('a key-value store keeps its keys', async () => {
  const folder = await migrated('store', 'It is a key-value store');
  const address = (await freeAddresses(1)).join();
  new Run(['node', '--id', 'a', '--alone', '--data', folder, '--listen', address]);
  await untilReady([address]);
  const read = async (key: number) => {
    const answer = await fetch(`http://${address}/kv/${key}`);
    return answer.ok ? answer.text() : answer.status;
  };
  expect(await Promise.all([1, 2, 12].map(read))).toEqual(['value 1', 404, 'value 12']);
});

it('replica() keeps its state and its answers', async () => {
  const folder = await migrated('replica', 'With replica()');
  const nodes = { a: (await freeAddresses(1)).join() };
  await expectCounted(replica({ ...counter, id: 'a', nodes, folder }));
  await expectCounted(replica({ ...counter, id: 'a', nodes, folder }));
});

it('a bare replica keeps them as a customReplica', async () => {
  const folder = await migrated('bare', 'cluster: "bare", node: "a", commands, snapshots');
  const codecs = { commands: byteCodec, snapshots: byteCodec };
  const start = () =>
    customReplica({
      ...counter,
      id: 'a',
      initialVoters: ['a'],
      network: ignoreElements(),
      store: diskStore({ ...codecs, folder, cluster: 'bare', node: 'a' }),
    });
  await expectCounted(start());
  await expectCounted(start());
});

it('a loop keeps its state', async () => {
  const folder = await migrated('loop', 'With loop');
  const codecs = { commands: valueCodec<readonly number[]>(), snapshots: valueCodec<number>() };
  const { recovered, storage } = await diskStore({ ...codecs, folder, cluster: 'loop', node: 'a' });
  const machine = stateMachine(counter);
  const running = loop(raft({ id: 'a', initialVoters: ['a'], ...recovered }), {
    clock: clock(),
    storage,
    network: ignoreElements(),
    stateMachine: machine.adapter,
  }).subscribe();
  onTestFinished(() => running.unsubscribe());
  await expect.poll(() => machine.state).toBe(78);
  expect(await machine.dispatch(100)).toBe(178);
});

it('of several folders, it migrates the sound ones, names the others, and fails', async () => {
  const data = temporaryFolder();
  const [broken = '', sound = ''] = ['n1', 'n2'].map((id) => unpack('store', join(data, id)));
  for (const name of ['CURRENT', 'acknowledged']) rmSync(join(broken, name));
  const { code, output } = await migrate(data);
  expect(code).toBe(1);
  expect(output).toContain(`${sound} is migrated`);
  expect(output).toContain(`1 of 2 folders failed:\n${broken}: the file CURRENT`);
  expect(readdirSync(broken)).not.toContain('before-migration');
});
