/** Floods a real node, and checks that it still serves others. */
import { request as plainRequest } from 'node:http';
import { request as tlsRequest } from 'node:https';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { askNode, askStatus } from '../../adapters/node/server/ask-node.js';
import { Certificates } from '../../adapters/node/server/security/certificates.js';
import { attack, floods } from '../../bench/flood/floods.js';
import { cleanUp, freePorts, Run, temporaryFolder, until } from '../clusters/processes/cluster.js';

const folder = temporaryFolder();
const timeoutMs = 30_000;

beforeAll(async () => {
  const peers = ['--peers', 'n1=127.0.0.1:1,n2=127.0.0.1:2'];
  await Promise.all(
    ['certs', 'wrong'].map((name) => new Run(['certs', name, ...peers], { folder }).ended),
  );
});
afterAll(cleanUp);

describe.each([
  // Whether it has TLS; the files that it may open; the most connections of a flood.
  ['with', true, 1024, 80],
  ['without', false, 160, 200],
])('a node %s certificates', (data, isSecure, openFiles, maxConnections) => {
  let node: Run;
  let port = 0;
  const tls = () =>
    isSecure ? new Certificates(join(folder, 'certs/operator')).dial() : undefined;

  /** Uses a new connection. */
  const statusOf = (method: string, path: string): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const options = { host: '127.0.0.1', port, method, path, agent: false, ...tls() };
      (isSecure ? tlsRequest : plainRequest)(options, (reply) => resolve(reply.resume().statusCode))
        .on('error', reject)
        .end();
    });

  beforeAll(async () => {
    [port = 0] = await freePorts(1);
    const args = ['node', '--alone', '--id', 'n1', '--cluster', 'n1,n2,n3', '--data', data];
    args.push('--listen', `127.0.0.1:${port}`, ...(isSecure ? ['--certs', 'certs/n1'] : []));
    node = new Run(args, { folder, openFiles });
    await node.waitForOutput(/leads in term/);
  });

  it.each(floods.filter(({ posesAs }) => isSecure || !posesAs))(
    'serves others during a flood of $name',
    async (flood) => {
      const connections = Math.min(maxConnections, flood.connections);
      const from = `127.0.0.${2 + floods.indexOf(flood)}`;
      const wrongCerts = isSecure ? join(folder, 'wrong') : null;
      const counts = { connect: 0, handshake: 0 };
      const event$ = attack(
        { ...flood, connections },
        { from, ports: [port], wrongCerts, attempts: 1 },
      );
      const begin = performance.now();
      const flooding = event$.subscribe((event) => (counts[event] += 1));
      onTestFinished(() => flooding.unsubscribe());
      await until('the flood has begun', async () => counts.connect >= connections);

      const address = `127.0.0.1:${port}`;
      expect(await statusOf('PUT', '/kv/honest')).toBe(204);
      expect(await statusOf('GET', '/livez')).toBe(200);
      // Opens new files.
      const snapshot = await askNode(address, { type: 'snapshot' }, timeoutMs, undefined, tls());
      expect(snapshot).toMatchObject({ type: 'snapshotTaken' });
      expect(await askStatus(address, timeoutMs, undefined, tls())).toMatchObject({ term: 1 });
      if (isSecure) expect(await statusOf('GET', '/kv/x')).toBe(404);
      expect(node.output.split('\n').length).toBeLessThan(30);
      // The limit is a rate, so a slow machine can't make this fail.
      expect(counts.handshake).toBeLessThanOrEqual(11 + (3 * (performance.now() - begin)) / 1000);
    },
  );
});
