/** Starts key-value nodes of this project, each with its own process and folder. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { nodeProtocol } from '../../adapters/node/replica/protocol.js';
import { connect } from '../../adapters/node/server/node-connection.js';
import type { RaftContender } from './contender.js';
import { runLoad } from './load.js';
import type { NodeProcess } from './node-process.js';
import { catchUp, eventually, freeAddresses, nodeProcess } from './node-process.js';

const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));

/** The arguments of Node that start a node. */
export const programs = {
  keyValue: [pathOf('../../adapters/cli/main.js'), 'node'],
  replica: [pathOf('replica-node.js')],
};

export interface ClusterOptions {
  /** Default 3. */
  readonly nodes?: number;
  /** Default: the key-value store. */
  readonly program?: readonly string[];
  /** Returns further options of a node. */
  readonly flagsOf?: (id: string) => readonly string[];
}

export interface RxraftNode {
  readonly id: string;
  readonly address: string;
  readonly process: NodeProcess;
}

export function startNode(
  id: string,
  members: ReadonlyMap<string, string>,
  folder: string,
  { program = programs.keyValue, flagsOf = () => [] }: ClusterOptions = {},
): RxraftNode {
  const address = members.get(id) ?? '';
  const peers = [...members].map(([peer, at]) => `${peer}=${at}`).join(',');
  const data = join(folder, id);
  const identity = ['--id', id, '--data', data, '--listen', address];
  const others = members.size === 1 ? ['--alone'] : ['--peers', peers];
  const process_ = nodeProcess(process.execPath, [
    ...program,
    ...identity,
    ...others,
    ...flagsOf(id),
  ]);
  return { id, address, process: process_ };
}

export async function startNodes(
  folder: string,
  options: ClusterOptions = {},
): Promise<RxraftNode[]> {
  mkdirSync(folder, { recursive: true });
  const addresses = await freeAddresses(options.nodes ?? 3);
  const members = new Map(addresses.map((address, at) => [`n${at + 1}`, address]));
  return [...members.keys()].map((id) => startNode(id, members, folder, options));
}

/** Waits for a leader. */
export async function leaderOf(nodes: readonly RxraftNode[]): Promise<RxraftNode> {
  return eventually(async () => {
    for (const node of nodes) {
      const answer = await statusOf(node.address).catch(() => null);
      if (answer?.role === 'leader') return node;
    }
    return null;
  });
}

export async function statusOf(address: string) {
  const answer = await askOnce(address, 'status');
  return answer.type === 'status' ? answer.status : null;
}

async function askOnce(address: string, type: 'status' | 'snapshot') {
  const connection = await connect(address, nodeProtocol());
  return connection.ask({ type }).finally(() => connection.close());
}

export async function rxraftCluster(
  parent: string,
  name = 'rxraft',
  options: ClusterOptions = {},
): Promise<RaftContender> {
  const folder = join(parent, name);
  const nodes = await startNodes(folder, options);
  const stop = (): void => nodes.forEach((node) => node.process.kill());
  try {
    await leaderOf(nodes);
    return {
      name,
      get processes() {
        return nodes.map((node) => node.process);
      },
      folders: nodes.map(({ id }) => join(folder, id)),
      load: async (load) => {
        const leader = await leaderOf(nodes);
        const follower = nodes.find((node) => node !== leader) ?? leader;
        return runLoad((load.via === 'follower' ? follower : leader).address, load);
      },
      term: async () => (await statusOf((await leaderOf(nodes)).address))?.term ?? NaN,
      snapshot: async () => {
        const answers = await Promise.all(nodes.map(({ address }) => askOnce(address, 'snapshot')));
        const failure = answers.find(({ type }) => type !== 'snapshotTaken');
        if (failure) throw new Error(`no snapshot: ${JSON.stringify(failure)}`);
      },
      restart: (disk) => restartFollower(nodes, folder, disk, options),
      stop,
    };
  } catch (error) {
    stop();
    throw error;
  }
}

async function restartFollower(
  nodes: RxraftNode[],
  folder: string,
  disk: 'kept' | 'empty',
  options: ClusterOptions,
): Promise<number> {
  const leader = await leaderOf(nodes);
  const at = nodes.findIndex((node) => node !== leader);
  const { id, address, process } = nodes[at] as RxraftNode;
  process.kill();
  await process.ended;
  if (disk === 'empty') rmSync(join(folder, id), { recursive: true });
  const begin = performance.now();
  const members = new Map(nodes.map((each) => [each.id, each.address]));
  nodes[at] = startNode(id, members, folder, options);
  await catchUp(
    async () => (await statusOf(leader.address))?.commit ?? NaN,
    async () => (await statusOf(address))?.applied ?? NaN,
  );
  return performance.now() - begin;
}
