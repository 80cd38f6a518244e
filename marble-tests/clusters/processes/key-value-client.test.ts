/** The key-value client on a real cluster whose leader is killed. */
import { afterEach, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import type { WatchEvent } from '../../../adapters/data/key-value/client.js';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { OutcomeUnknown } from '../../../adapters/state-machine/state-machine.js';
import { cleanUp, Cluster } from './cluster.js';

afterEach(cleanUp);

it('keeps all acknowledged writes after a kill of the leader, and receives each change once', async () => {
  const cluster = await Cluster.start();
  const { leader } = await cluster.live();
  const store = keyValueClient(cluster.nodes, { webSocket: WebSocket, timeoutMs: 20_000 });
  const events: WatchEvent<string, string>[] = [];
  const watching = store.watch$({ prefix: 'n' }, { from: 1 }).subscribe((each) => {
    events.push(each);
  });
  const put = async (key: string): Promise<string | null> => {
    try {
      await store.put(key, key);
      return key;
    } catch (error) {
      expect(error).toBeInstanceOf(OutcomeUnknown);
      return null;
    }
  };
  const puts: Promise<string | null>[] = [];
  let count = 0;
  const some = (): number =>
    puts.push(...Array.from({ length: 20 }, () => put(`n${(count += 1)}`)));
  for (let i = 0; i < 5; i += 1) {
    some();
    await puts.at(-1);
  }
  expect(await Promise.all(puts)).not.toContain(null);
  some();
  process.kill(leader.pid, 'SIGKILL');
  // The client notices the lost connection after a while.
  await expect.poll(() => put(`n${(count += 1)}`)).not.toBeNull();
  some();
  const outcomes = await Promise.all(puts);
  expect(outcomes.slice(-20)).not.toContain(null);
  const done = outcomes.filter((key) => key !== null);
  for (const key of done) expect(await store.get(key)).toBe(key);
  const receivedKeys = (): string[] =>
    events.flatMap((each) => (each.type === 'changes' ? each.changes.map(({ key }) => key) : []));
  await expect.poll(receivedKeys).toEqual(expect.arrayContaining(done));
  expect(new Set(receivedKeys()).size).toBe(receivedKeys().length);
  watching.unsubscribe();
  store.close();
});
