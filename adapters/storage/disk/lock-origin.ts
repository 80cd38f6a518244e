/**
 * Decides whether a lock that refuses connections belongs to an ended process.
 *
 * On a local disk it does. On a network file system, the socket of a running process refuses all
 * other machines, and can refuse other mounts. No time limit helps, because a frozen holder writes
 * when it continues. So the name of such a lock has its origin, and the holder has ended only if it
 * used this very mount, or an earlier boot of this machine. A container recognizes its own lock
 * after a reboot if it has a fixed host name, and mounts the host's `/etc/machine-id`.
 *
 * This does not cover systems other than Linux, folders that a host shares with several of its
 * virtual machines, and cloned machines with the same machine id and host name.
 */
import { createHash } from 'node:crypto';
import { readFile, readlink, stat, statfs } from 'node:fs/promises';
import { hostname } from 'node:os';
import { hasProc } from './system.js';

/** The digests of a machine, its boot and its mount, in hexadecimal. Empty on a local disk. */
export type LockOrigin = string;

/** The types of statfs(2). */
const networkTypes: readonly number[] = Object.values({
  nfs: 0x6969,
  smb: 0x517b,
  cifs: 0xff534d42,
  smb2: 0xfe534d42,
  ceph: 0xc36400,
  afs: 0x5346414f,
  kafs: 0x6b414653,
  lustre: 0xbd00bd0,
  gpfs: 0x47504653,
  gfs2: 0x1161970,
  ocfs2: 0x7461636f,
  beegfs: 0x19830326,
  panfs: 0xaad7aaea,
});
const fuseType = 0x65735546;

/** Other file systems in user space, such as GlusterFS, count as network file systems. */
const localFuse = / - (fuseblk|virtiofs|fuse\.(fuse-overlayfs|grpcfuse|mergerfs|shfs)) /;

/** Linux gives this number to the namespace outside of all containers. */
const hostNamespace = 'pid:[4026531836]';

const digits = 12;
const unknown = '0'.repeat(digits);

/** `fd`: of the open folder. */
export async function lockOriginOf(folder: string, fd: number): Promise<LockOrigin> {
  if (!hasProc() || !(await isOnNetwork(folder, fd))) return '';
  const boot = await textOf('/proc/sys/kernel/random/boot_id');
  const { dev } = await stat(folder);
  const machine = digestOf(boot && (await machineId()), hostname());
  return machine + digestOf(boot) + digestOf(boot, `${dev}`);
}

/** Whether a refused connection proves that the holder has ended. */
export function provesEnd(own: LockOrigin, holder: LockOrigin): boolean {
  if (own === '' || holder === '') return own === holder;
  const [isSameMachine, isSameBoot, isSameMount] = [0, digits, 2 * digits].map((at) => {
    const part = own.slice(at, at + digits);
    return part !== unknown && holder.startsWith(part, at);
  });
  return (isSameBoot === true ? isSameMount : isSameMachine) === true;
}

async function isOnNetwork(folder: string, fd: number): Promise<boolean> {
  const { type } = await statfs(folder);
  if (type !== fuseType) return networkTypes.includes(type);
  const id = /^mnt_id:\s*(\d+)/m.exec(await textOf(`/proc/self/fdinfo/${fd}`))?.[1];
  const mounts = (await textOf('/proc/self/mountinfo')).split('\n');
  return !mounts.some((line) => line.startsWith(`${id} `) && localFuse.test(line));
}

/** Empty if the id may come from the image of a container: that is the same on all machines. */
async function machineId(): Promise<string> {
  const isHost = (await readlink('/proc/self/ns/pid').catch(() => '')) === hostNamespace;
  const isMounted = (await textOf('/proc/self/mountinfo')).includes(' /etc/machine-id ');
  return isHost || isMounted ? textOf('/etc/machine-id') : '';
}

async function textOf(path: string): Promise<string> {
  return (await readFile(path, 'utf8').catch(() => '')).trim();
}

function digestOf(...parts: readonly string[]): string {
  if (parts.includes('')) return unknown;
  return createHash('sha256').update(parts.join(' ')).digest('hex').slice(0, digits);
}
