/** Processes of `rxraft node` with slow links and slow disks. `cleanUp` ends them. */
import { readFileSync } from 'node:fs';
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { Socket } from 'node:net';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { NodeStatus } from '../../../adapters/node/replica/protocol.js';
import { Run, temporaryFolder, until } from '../processes/cluster.js';
import { NodeProcess } from '../processes/nodes.js';
import { freeAddresses } from '../../free-addresses.js';

export interface Conditions {
  readonly roundTripMs?: number;
  /** For each direction of each connection. */
  readonly bitsPerSecond?: number;
  readonly syncMs?: number;
  readonly hasTls?: boolean;
  /** Further flags of `rxraft node`. */
  readonly flags?: readonly string[];
}

/** For the work of an administrator. The last row needs the waits that the flag lengthens. */
export const slowClusters: readonly (readonly [string, Conditions])[] = [
  ['a round trip of 600 ms and TLS', { roundTripMs: 600, hasTls: true }],
  ['syncs of 900 ms', { syncMs: 900 }],
  [
    'a round trip of 1.5 s, TLS and a longer election timeout',
    { roundTripMs: 1500, hasTls: true, flags: ['--election-timeout-ms', '4000'] },
  ],
];

const diskFaults = new URL('../chaos/disk-faults.mjs', import.meta.url).href;

/** A packet of a long message. */
const packetBytes = 16 << 10;

/** Forwards the bytes of one direction in their order, and none before the time `freeAt`. */
function carry(from: Socket, to: Socket, conditions: Conditions, freeAt: number): void {
  const { roundTripMs = 0, bitsPerSecond = Infinity } = conditions;
  let delivered = Promise.resolve();
  const send = (bytes: number, arrive: () => void): void => {
    freeAt = Math.max(freeAt, performance.now()) + (8000 * bytes) / bitsPerSecond;
    const delayMs = freeAt + roundTripMs / 2 - performance.now();
    const due = new Promise((resolve) => setTimeout(resolve, Math.max(delayMs, 0)));
    delivered = delivered.then(() => due).then(arrive);
  };
  from.on('error', () => undefined).on('close', () => send(0, () => to.destroy()));
  from.on('data', (data: Buffer) => {
    for (let at = 0; at < data.length; at += packetBytes) {
      const packet = data.subarray(at, at + packetBytes);
      send(packet.length, () => to.write(packet));
    }
  });
}

const portOf = (address: string): number => Number(address.split(':')[1]);

function openProxy(front: string, target: string, conditions: Conditions): void {
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ port: portOf(target), host: '127.0.0.1', noDelay: true });
    // On a real network, the handshake of TCP takes a round trip.
    carry(near, far, conditions, performance.now() + (conditions.roundTripMs ?? 0));
    carry(far, near, conditions, 0);
  });
  server.listen(portOf(front), '127.0.0.1');
  onTestFinished(() => void server.close());
}

/** Nodes reach each other through proxies. The test reaches each node directly. */
export class SlowNodes {
  private constructor(
    readonly voters: readonly NodeProcess[],
    /** It has not been started. */
    readonly newcomer: NodeProcess,
    /** Where the others reach the newcomer. */
    readonly newAddress: string,
    private readonly certs: string | null,
    private readonly conditions: Conditions,
  ) {}

  /** Starts a new cluster of three, and does not wait for it. */
  static async launch(conditions: Conditions): Promise<SlowNodes> {
    const [addresses, fronts] = [await freeAddresses(4), await freeAddresses(4)];
    const peers = fronts.map((front, at) => `n${at + 1}=${front}`);
    const certs = conditions.hasTls ? join(temporaryFolder(), 'certs') : null;
    if (certs !== null) {
      expect((await new Run(['certs', certs, '--peers', peers.join()]).ended).code).toBe(0);
    }
    const nodes = addresses.map((address, at) => {
      const [id, front = ''] = [`n${at + 1}`, fronts[at]];
      openProxy(front, address, conditions);
      return new NodeProcess(id, address, [
        ...['--advertise', front, ...(conditions.flags ?? [])],
        ...(at < 3 ? ['--peers', peers.slice(0, 3).join()] : ['--join', fronts[0] ?? '']),
        ...(certs === null ? [] : ['--certs', join(certs, id)]),
      ]);
    });
    const newcomer = nodes.pop() as NodeProcess;
    const cluster = new SlowNodes(nodes, newcomer, fronts[3] ?? '', certs, conditions);
    for (const node of nodes) cluster.launch(node);
    return cluster;
  }

  launch(node: NodeProcess): void {
    const run = node.launch({ nodeFlags: ['--import', diskFaults], input: 'open' });
    run.process.stdin.write(`stall ${this.conditions.syncMs ?? 0}\n`);
  }

  /** Does this work with fast disks on the voters. */
  async withFastDisks(work: () => Promise<unknown>): Promise<void> {
    for (const { run } of this.voters) run.process.stdin.write('stall 0\n');
    await work();
    for (const { run } of this.voters)
      run.process.stdin.write(`stall ${this.conditions.syncMs ?? 0}\n`);
  }

  /** Repeats a write until it is acknowledged. Resolves with the seconds that this took. */
  async write(node: NodeProcess, value: Uint8Array = Uint8Array.of(1)): Promise<number> {
    const begin = performance.now();
    const isWritten = async (): Promise<boolean> =>
      (await this.request(node, 'PUT', '/kv/key', value)) !== null;
    await until(`a write on ${node.id}`, isWritten, 120_000);
    return Math.round((performance.now() - begin) / 100) / 10;
  }

  async status(node: NodeProcess): Promise<NodeStatus | null> {
    return JSON.parse((await this.request(node, 'GET', '/status')) ?? 'null') as NodeStatus | null;
  }

  async leader(): Promise<NodeProcess> {
    let leader: NodeProcess | undefined;
    await until('a leader', async () => {
      const all = await Promise.all(this.voters.map((node) => this.status(node)));
      leader = this.voters.find((_, at) => all[at]?.role === 'leader');
      return leader !== undefined;
    });
    return leader as NodeProcess;
  }

  otherThan(node: NodeProcess): NodeProcess {
    return this.voters.find((each) => each !== node) as NodeProcess;
  }

  /** Runs a client command, which must succeed. */
  async command(node: NodeProcess, ...args: string[]): Promise<void> {
    const certs = this.certs === null ? [] : ['--certs', join(this.certs, 'operator')];
    const { code, stderr } = await node.command(...args, ...certs);
    expect(code, stderr).toBe(0);
  }

  /** The body of a successful response, or null. */
  private request(
    { address }: NodeProcess,
    method: string,
    path: string,
    body?: Uint8Array,
  ): Promise<string | null> {
    const { certs } = this;
    const read = (name: string): Buffer => readFileSync(join(certs ?? '', 'operator', name));
    const tls = certs && { ca: read('ca.pem'), cert: read('node.pem'), key: read('node.key') };
    const options = { host: '127.0.0.1', port: portOf(address), method, path, ...tls };
    return new Promise((resolve) => {
      const sent = (tls ? httpsRequest : httpRequest)(options, (response) => {
        let text = '';
        response.on('data', (chunk: Buffer) => (text += chunk.toString()));
        response.on('close', () => resolve((response.statusCode ?? 500) < 300 ? text : null));
      });
      sent.on('error', () => resolve(null)).end(body);
    });
  }
}
