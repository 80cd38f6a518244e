/**
 * An exclusive lock on a folder, which the operating system releases when its process ends.
 *
 * Node has no `flock`, and the id of a process says nothing in another container. So a store
 * listens on a Unix socket in the folder: a connection to the socket of an ended process is
 * refused, in all containers that share the folder. For other machines, see `lock-origin.ts`.
 */
import { randomBytes } from 'node:crypto';
import { open, readdir, rm } from 'node:fs/promises';
import type { Server } from 'node:net';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../../errors.js';
import { StoreError } from '../store.js';
import type { LockOrigin } from './lock-origin.js';
import { lockOriginOf, provesEnd } from './lock-origin.js';
import { hasCode, hasProc, hasSocketFiles, pipeOf, unshared, withShortPath } from './system.js';

export interface FolderLock {
  release(): Promise<void>;
}

const attempts = 4;

/** The name of a lock is `lock-`, 16 random digits, and its origin. */
const originAt = 21;

const held = 'another process, or another store in this one, holds it: close that first';

/** Rejects with a StoreError 'locked' if another store has the folder. */
export async function lockFolder(folder: string): Promise<FolderLock> {
  if (!hasSocketFiles()) return lockWithPipe(folder);
  const handle = await open(folder);
  try {
    const origin = await lockOriginOf(folder, handle.fd);
    for (let attempt = 1; ; attempt += 1) {
      const name = `lock-${randomBytes(8).toString('hex')}${origin}`;
      const lock = await withShortPath({ folder, fd: handle.fd, name }, (place) =>
        tryLock(folder, place, name),
      );
      if (typeof lock !== 'string')
        return { release: () => lock.release().then(() => handle.close()) };
      if (attempt === attempts) throw new StoreError('locked', folder, lock);
      // Two stores that open the folder at the same time refuse each other.
      await sleep(Math.random() * 10 * attempt);
    }
  } catch (error) {
    await handle.close();
    throw error;
  }
}

/** Whether a store has the folder. It changes nothing in the folder. */
export async function holderOf(folder: string): Promise<'running' | 'none' | 'unknown'> {
  if (!hasSocketFiles()) {
    return (await connectionError(await pipeOf(folder))) === null ? 'running' : 'none';
  }
  const names = (await readdir(folder)).filter((name) => name.startsWith('lock-'));
  const handle = await open(folder);
  try {
    const { fd } = handle;
    const origin = await lockOriginOf(folder, fd);
    const refusals = await Promise.all(
      names.map((name) =>
        withShortPath({ folder, fd, name }, (place) => refusalBy(place, name, origin)),
      ),
    );
    if (refusals.includes(held)) return 'running';
    return refusals.every((refusal) => refusal === null) ? 'none' : 'unknown';
  } finally {
    await handle.close();
  }
}

/**
 * Resolves with the lock, or with the reason why it is refused.
 * Of two stores, at least one sees the socket of the other, because each listens before it looks.
 */
async function tryLock(folder: string, place: string, name: string): Promise<FolderLock | string> {
  const origin = name.slice(originAt);
  const server = await listen(join(place, name)).catch((cause: unknown) => {
    const text =
      'no socket, which is its lock, can be created in it: choose a folder on a local disk';
    throw new StoreError('failed', folder, `${text} (${errorMessage(cause)})`, { cause });
  });
  const release = async (): Promise<void> => {
    await close(server);
    // Closing deletes the socket only if `place` still leads to the folder.
    if (!hasProc()) await rm(join(folder, name)).catch(() => undefined);
  };
  let refusal: string;
  try {
    const others = (await readdir(folder)).filter((each) => /^lock-/.test(each) && each !== name);
    const found = await Promise.all(others.map((each) => refusalBy(place, each, origin)));
    const dead = others.filter((_, at) => found[at] === null);
    await Promise.all(dead.map((each) => rm(join(folder, each), { force: true })));
    // Another store may have deleted the socket between its creation and the first `listen`.
    const isAlone = dead.length === others.length && (await readdir(folder)).includes(name);
    if (isAlone) return { release };
    refusal = found.find((each) => each !== null) ?? held;
  } catch (error) {
    await release();
    throw error;
  }
  await release();
  return refusal;
}

/**
 * The pipe keeps out the processes of this machine, in each runtime. The unshared file also keeps
 * out those of other machines and containers.
 */
async function lockWithPipe(folder: string): Promise<FolderLock> {
  const server = await listen(await pipeOf(folder)).catch((error: unknown) => {
    throw hasCode(error, 'EADDRINUSE') ? new StoreError('locked', folder, held) : error;
  });
  const path = join(folder, 'lock-0');
  const file = await open(path, unshared).catch(async (error: unknown) => {
    await close(server);
    throw hasCode(error, 'EBUSY') ? new StoreError('locked', folder, held) : error;
  });
  return {
    release: async () => {
      await file.close();
      // This fails if the next holder has opened the file.
      await rm(path).catch(() => undefined);
      await close(server);
    },
  };
}

function listen(path: string): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', reject);
    // Not shared between the workers of a cluster.
    server.listen({ path, exclusive: true }, () => resolve(server.unref()));
  });
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}

/** Why another lock keeps this store out. Null: its holder has ended. */
async function refusalBy(place: string, name: string, origin: LockOrigin): Promise<string | null> {
  const code = await connectionError(join(place, name));
  // The queue of connections of a frozen holder can be full.
  if (code === null || code === 'EAGAIN') return held;
  const isRefused = code === 'ECONNREFUSED';
  if (code === 'ENOENT' || (isRefused && provesEnd(origin, name.slice(originAt)))) return null;
  const cause = isRefused
    ? 'it is on a shared volume, and a process on another machine or mount may hold it'
    : `a process of another user may hold it (${code})`;
  return `${cause}: make sure that this process has ended, then delete ${name} in the folder`;
}

function connectionError(path: string): Promise<string | null> {
  return new Promise((resolve) => {
    const socket = connect(path);
    socket.once('connect', () => {
      socket.destroy();
      resolve(null);
    });
    socket.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code ?? 'unknown'));
  });
}
