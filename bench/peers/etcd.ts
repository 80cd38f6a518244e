/** Builds the etcd of `etcd/go.mod`, and measures a cluster with its own client. Needs Go. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { RaftContender } from '../cluster/contender.js';
import { catchUp, eventually, freeAddresses, nodeProcess } from '../cluster/node-process.js';
import { lineProcess } from '../line-process.js';
import type { Context } from '../part.js';

/** The sources, relative to `dist/bench/peers`. */
const sources = fileURLToPath(new URL('../../../bench/peers/etcd/', import.meta.url));

/** Null without `--peers`, or if Go is missing. A note then says what to install. */
export async function etcdCluster(
  folder: string,
  { peers, progress, note }: Context,
  count = 3,
): Promise<RaftContender | null> {
  if (!peers) return null;
  if (spawnSync('go', ['version']).status !== 0) {
    note('etcd is left out: install Go (https://go.dev/dl) to build it.');
    return null;
  }
  progress('building etcd and its client: the first time takes minutes');
  const [server, load] = [join(folder, 'etcd-server'), join(folder, 'etcd-load')];
  const build = (program: string, from: string): boolean =>
    spawnSync('go', ['build', '-o', program, from], { cwd: sources, stdio: 'inherit' }).status ===
    0;
  if (!build(server, 'go.etcd.io/etcd/server/v3') || !build(load, '.')) {
    note('etcd is left out: Go could not build it. See the error above.');
    return null;
  }
  note(spawnSync(server, ['--version'], { encoding: 'utf8' }).stdout.split('\n')[0] ?? '');
  return startEtcd(join(folder, 'etcd'), server, load, count);
}

interface Member {
  readonly name: string;
  readonly folder: string;
  /** URLs. */
  readonly client: string;
  readonly peer: string;
}

async function startEtcd(
  folder: string,
  server: string,
  program: string,
  count: number,
): Promise<RaftContender> {
  mkdirSync(folder, { recursive: true });
  const addresses = await freeAddresses(2 * count);
  const members = Array.from({ length: count }, (_, at): Member => ({
    name: `e${at}`,
    folder: join(folder, `e${at}`),
    client: `http://${addresses[at]}`,
    peer: `http://${addresses[at + count]}`,
  }));
  const processes = members.map((member) => startMember(server, member, members, 'new'));
  const stop = (): void => processes.forEach((each) => each.kill());
  const leader = await leaderOf(members).catch((error: unknown) => {
    stop();
    throw error;
  });
  const clientOf = ({ client }: Member) => lineProcess(program, [client.replace('http://', '')]);
  const loads = {
    leader: clientOf(leader),
    follower: clientOf(members.find((member) => member !== leader) ?? leader),
  };
  return {
    name: 'etcd',
    processes,
    folders: members.map((member) => member.folder),
    load: async ({ work, clients, seconds, keys, valueBytes, via }) => {
      const answer = await loads[via ?? 'leader'].ask(
        [work, clients, seconds, keys, valueBytes].join(' '),
      );
      const [perSecond = NaN, p50Ms = NaN, p99Ms = NaN, longestMs = NaN] = answer;
      return { perSecond, p50Ms, p99Ms, longestMs };
    },
    term: async () => Number((await statusOf(leader)).raftTerm),
    snapshot: null,
    restart: async (disk) => {
      const at = members.findIndex((member) => member !== leader);
      const member = members[at] as Member;
      const { member_id: ID } = (await statusOf(member)).header;
      processes[at]?.kill();
      await processes[at]?.ended;
      if (disk === 'empty') {
        // In etcd, a node without its disk has to become a new member.
        rmSync(member.folder, { recursive: true });
        await eventually(() => post(leader, 'cluster/member/remove', { ID }));
        await eventually(() => post(leader, 'cluster/member/add', { peerURLs: [member.peer] }));
      }
      const begin = performance.now();
      processes[at] = startMember(server, member, members, 'existing');
      await catchUp(
        async () => Number((await statusOf(leader)).raftIndex),
        async () => Number((await statusOf(member)).raftAppliedIndex),
      );
      return performance.now() - begin;
    },
    stop: () => {
      for (const each of Object.values(loads)) each.stop();
      stop();
    },
  };
}

function startMember(
  server: string,
  { name, folder, client, peer }: Member,
  all: readonly Member[],
  state: string,
) {
  const cluster = all.map((each) => `${each.name}=${each.peer}`).join(',');
  return nodeProcess(server, [
    ...['--name', name, '--data-dir', folder, '--log-level', 'error'],
    ...['--listen-client-urls', client, '--advertise-client-urls', client],
    ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ...['--initial-cluster', cluster, '--initial-cluster-state', state],
    ...['--quota-backend-bytes', String(8e9)],
  ]);
}

function leaderOf(members: readonly Member[]): Promise<Member> {
  return eventually(async () => {
    const all = await Promise.all(members.map(statusOf));
    return members[all.findIndex(({ header, leader }) => leader === header.member_id)] ?? null;
  });
}

interface Status {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
  readonly raftTerm: string;
  readonly raftIndex: string;
  readonly raftAppliedIndex: string;
}

function statusOf(member: Member): Promise<Status> {
  return post(member, 'maintenance/status', {}) as Promise<Status>;
}

async function post({ client }: Member, path: string, body: object): Promise<unknown> {
  const response = await fetch(`${client}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
  });
  if (!response.ok) throw new Error(`etcd refused ${path}: ${await response.text()}`);
  return response.json();
}
