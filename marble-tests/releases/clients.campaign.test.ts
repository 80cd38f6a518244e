/** The baseline's command line, and the certificates of old releases, work with today's nodes. */
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { keyValueClient } from '../../adapters/data/key-value/client.js';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { baseline, commandLine, current, second } from './versions.js';

afterEach(cleanUp);

it('the command line of the baseline uses keys, and administers the cluster', async () => {
  const { addresses } = await current.cluster(commandLine);
  const nodes = ['--nodes', addresses.join(), '--timeout', '30'];
  const rxraft = (...args: string[]): Promise<string> => baseline.rxraft(...args, ...nodes);
  const store = keyValueClient(addresses, { webSocket: WebSocket });
  onTestFinished(() => store.close());

  await rxraft('put', 'color', 'blue');
  await baseline.start(['watch', '--from', '1', ...nodes]).waitForOutput(/color.*blue/);
  await expect(rxraft('put', 'color', 'red', '--if-absent')).rejects.toThrow('exits with 1');
  await store.put('color', 'green');
  expect(await rxraft('get', 'color')).toBe('green');
  await rxraft('delete', 'color');
  expect(await store.delete('color')).toBe('missing');

  const [address = ''] = await freeAddresses(1);
  const place = ['--id', 'n4', '--data', temporaryFolder(), '--listen', address];
  await current.start(['node', ...place, '--join', addresses.join()]).waitForOutput(/listens on/);
  await rxraft('add', 'n4', address);
  await rxraft('transfer');
  await rxraft('snapshot');
  expect(JSON.parse(await rxraft('status', '--json'))).toMatchObject({
    nodes: ['n1', 'n2', 'n3', 'n4'].map((id) => ({ id, reachable: true })),
  });
  await rxraft('remove', 'n4');
  const backup = join(temporaryFolder(), 'backup');
  await rxraft('backup', backup);
  expect(await current.rxraft('verify', backup)).toContain('complete');
});

it('certificates of release 0.2 connect nodes and clients of the baseline and this version', async () => {
  const addresses = await freeAddresses(2);
  const peers = ['--peers', addresses.map((address, at) => `n${at}=${address}`).join()];
  const certs = temporaryFolder();
  await second.rxraft('certs', certs, ...peers);
  const nodes = [current, baseline].map((version, at) => {
    const place = ['--id', `n${at}`, '--data', temporaryFolder(), '--listen', addresses[at] ?? ''];
    return version.start(['node', ...place, ...peers, '--certs', join(certs, `n${at}`)]);
  });
  await Promise.any(nodes.map((node) => node.waitForOutput(/leads/, 60_000)));
  const operator = ['--certs', join(certs, 'operator'), '--nodes'];
  await baseline.rxraft('put', 'color', 'blue', ...operator, addresses[0] ?? '');
  expect(await current.rxraft('get', 'color', ...operator, addresses[1] ?? '')).toBe('blue');
});
