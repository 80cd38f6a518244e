/**
 * Backups: a file with everything that a cluster replicates, so also the answers to requests that
 * clients may repeat.
 *
 *     {"format":"rxraft backup 1", …}     a line of JSON
 *     length, piece, length, piece, …     the snapshot of a state; a length has four bytes
 *     SHA-256                             of all bytes before
 */
import { createHash } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { open } from 'node:fs/promises';
import { first, firstValueFrom, map, throwError, timeout } from 'rxjs';
import * as v from 'valibot';
import type { LogIndex, LogPosition } from '../../../lib/index.js';
import { errorMessage } from '../../errors.js';
import type { DialTls } from '../../network/websocket/internal.js';
import type { Pieces } from '../replica/machine.js';
import type { NodeAnswer, NodeRequest } from '../replica/protocol.js';
import { nodeProtocol } from '../replica/protocol.js';
import type { Connection } from '../rpc/connection.js';
import { connect, distantConnectMs } from './node-connection.js';
import type { Failure } from '../rpc/protocol.js';
import { isFailure } from '../rpc/protocol.js';
import type { Write } from './output-file.js';
import { isStream, writeOutputFile } from './output-file.js';

/** A backup can't be written or read. */
export class BackupError extends Error {
  override readonly name = 'BackupError';

  constructor(path: string, text: string, options?: ErrorOptions) {
    super(`${path}: ${text}`, options);
  }
}

const formatVersion = 1;

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const headSchema = v.object({
  format: v.pipe(v.string(), v.regex(/^rxraft backup \d+$/)),
  /** The name of the cluster. */
  cluster: v.string(),
  /** The state has all log entries up to this index. */
  index: count,
  /** The term of the node when the backup began. */
  term: count,
  /** When the backup was made, in ISO 8601. */
  time: v.pipe(v.string(), v.isoTimestamp()),
});

export type BackupHead = v.InferOutput<typeof headSchema>;

const maxHeadBytes = 4096;
export const lengthBytes = 4;
export const digestBytes = 32;

/** The longest answer of a node. */
const maxPieceBytes = 16 << 20;

/**
 * Writes a backup of everything that was acknowledged before the call: see `writeOutputFile`. Asks
 * the next node if one can't be reached, knows no leader, or sends nothing for `timeoutMs`. Rejects
 * with a BackupError.
 */
export async function receiveBackup(
  nodes: string | readonly string[],
  path: string,
  timeoutMs: number,
  tls?: DialTls,
): Promise<BackupHead> {
  const remaining = [nodes].flat();
  const failures: string[] = [];
  const failed = (): Error =>
    new BackupError(path, `no node could send its data: ${failures.join('; ')}`);
  const receive = async (write: Write): Promise<BackupHead> => {
    const address = remaining.shift();
    if (address === undefined) throw failed();
    const writes = { begun: 0, done: 0 };
    const counted: Write = (bytes) => {
      writes.begun += 1;
      write(bytes);
      writes.done += 1;
    };
    try {
      // A hung minority costs little time.
      const mayBeHung = failures.length < remaining.length;
      const connectTimeoutMs = Math.min(mayBeHung ? 1500 : distantConnectMs, timeoutMs);
      const connection = await connect(address, nodeProtocol(), { connectTimeoutMs, tls });
      return await copyState(connection, counted, timeoutMs).finally(() => connection.close());
    } catch (error) {
      if (writes.done < writes.begun) throw error;
      failures.push(errorMessage(error));
      if (writes.begun > 0) throw failed();
      return receive(write);
    }
  };
  for (;;) {
    try {
      return await writeOutputFile(path, receive);
    } catch (cause) {
      if (!(cause instanceof BackupError)) {
        throw new BackupError(path, `the backup can't be written: ${errorMessage(cause)}`, {
          cause,
        });
      }
      // A file can begin again, but a pipe can't take bytes back.
      if (remaining.length === 0 || (await isStream(path))) throw cause;
    }
  }
}

async function copyState(
  connection: Connection<NodeRequest, NodeAnswer>,
  write: Write,
  timeoutMs: number,
): Promise<BackupHead> {
  const { address } = connection;
  const unexpected = (answer: NodeAnswer | Failure): Error =>
    new Error(`${address}: ${isFailure(answer) ? answer.text : 'unexpected answer'}`);
  const late = (): Error => new Error(`${address}: no answer within ${timeoutMs / 1000} seconds`);
  const answer = await connection.ask({ type: 'status' });
  if (answer.type !== 'status') throw unexpected(answer);
  const { cluster, term } = answer.status;
  const hash = createHash('sha256');
  const add = (bytes: Uint8Array): void => {
    hash.update(bytes);
    write(bytes);
  };
  const begin = (index: LogIndex): BackupHead => {
    const head = backupHead(cluster, { index, term });
    add(Buffer.from(`${JSON.stringify(head)}\n`));
    return head;
  };
  let head: BackupHead | null = null;
  const written$ = connection.answers({ type: 'backup' }).pipe(
    timeout({ each: timeoutMs, with: () => throwError(late) }),
    map((update) => {
      if (update.type !== 'snapshot') throw unexpected(update);
      head ??= begin(update.index);
      const length = Buffer.alloc(lengthBytes);
      length.writeUInt32BE(update.piece.length);
      add(length);
      add(update.piece);
      return { head, isLast: update.isLast };
    }),
    first(({ isLast }) => isLast),
  );
  const written = await firstValueFrom(written$);
  write(hash.digest());
  return written.head;
}

export function backupHead(cluster: string, { index, term }: LogPosition): BackupHead {
  const format = `rxraft backup ${formatVersion}`;
  return { format, cluster, index, term, time: new Date().toISOString() };
}

/** The bytes of a file with this layout. The checksum comes alone, and last. */
export async function* framed(head: object, pieces: Pieces): AsyncGenerator<Buffer, void> {
  const line = Buffer.from(`${JSON.stringify(head)}\n`);
  const hash = createHash('sha256').update(line);
  yield line;
  for await (const piece of pieces) {
    const chunk = Buffer.concat([Buffer.alloc(lengthBytes), piece]);
    chunk.writeUInt32BE(piece.length);
    hash.update(chunk);
    yield chunk;
  }
  yield hash.digest();
}

/** An open backup. */
export interface Backup {
  readonly head: BackupHead;
  /** The size of the file. */
  readonly bytes: number;
  /**
   * The snapshot. Throws a BackupError if the file is damaged, at the latest after the last piece:
   * do not use any of them before.
   */
  readonly pieces: AsyncIterable<Uint8Array>;
}

/** Opens a backup while `use` runs. Rejects with a BackupError if the file is none, or damaged. */
export async function withBackup<T>(path: string, use: (backup: Backup) => Promise<T>): Promise<T> {
  const file = await openFile(path);
  try {
    return await use(await backupIn(file, path));
  } finally {
    await file.close();
  }
}

/** Opens a backup while its `pieces` are read. */
export async function* backupPieces(path: string): AsyncGenerator<Uint8Array, void> {
  const file = await openFile(path);
  try {
    yield* (await backupIn(file, path)).pieces;
  } finally {
    await file.close();
  }
}

async function openFile(path: string): Promise<FileHandle> {
  if (await isStream(path)) {
    throw new BackupError(path, "a backup can't be read from a pipe: save it to a file first");
  }
  return open(path).catch((cause: unknown): never => {
    throw new BackupError(path, `the file can't be read: ${errorMessage(cause)}`, { cause });
  });
}

async function backupIn(file: FileHandle, path: string): Promise<Backup> {
  const { size: bytes } = await file.stat();
  const reader = new Reader(file, path);
  const head = headOf(path, await reader.line());
  return { head, bytes, pieces: reader.pieces(bytes - digestBytes) };
}

/** Reads a whole backup. Rejects with a BackupError if it is none, or damaged. */
export function verifyBackup(path: string): Promise<Omit<Backup, 'pieces'>> {
  return withBackup(path, async ({ head, bytes, pieces }) => {
    const all = pieces[Symbol.asyncIterator]();
    while ((await all.next()).done !== true);
    return { head, bytes };
  });
}

class Reader {
  private readonly hash = createHash('sha256');
  private position = 0;

  constructor(
    private readonly file: FileHandle,
    private readonly path: string,
  ) {}

  /** The first line, or an empty one if there is none. */
  async line(): Promise<string> {
    const bytes = await this.read(0, maxHeadBytes);
    const line = bytes.subarray(0, bytes.indexOf('\n') + 1);
    this.hash.update(line);
    this.position = line.length;
    return line.toString();
  }

  async *pieces(end: number): AsyncGenerator<Uint8Array, void> {
    while (this.position < end) {
      const length = (await this.next(lengthBytes, end)).readUInt32BE();
      yield await this.next(length, end);
    }
    const digest = await this.read(this.position, digestBytes + 1);
    if (!digest.equals(this.hash.digest())) throw this.damaged();
  }

  private async next(length: number, end: number): Promise<Buffer> {
    if (length > maxPieceBytes || this.position + length > end) throw this.damaged();
    const bytes = await this.read(this.position, length);
    if (bytes.length < length) throw this.damaged();
    this.hash.update(bytes);
    this.position += length;
    return bytes;
  }

  /** Fewer bytes at the end of the file. */
  private async read(position: number, length: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafeSlow(length);
    try {
      const { bytesRead } = await this.file.read(bytes, 0, length, position);
      return bytes.subarray(0, bytesRead);
    } catch (cause) {
      const text = `the file can't be read: ${errorMessage(cause)}`;
      throw new BackupError(this.path, text, { cause });
    }
  }

  private damaged(): BackupError {
    return new BackupError(this.path, 'the backup is incomplete or damaged: use another one');
  }
}

function headOf(path: string, line: string): BackupHead {
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch {
    value = null;
  }
  const { success, output } = v.safeParse(headSchema, value);
  if (!success) {
    throw new BackupError(path, 'this is no backup: give a file that rxraft backup has written');
  }
  if (output.format !== `rxraft backup ${formatVersion}`) {
    const text = `the format is "${output.format}": use the version of rxraft that wrote it`;
    throw new BackupError(path, text);
  }
  return output;
}
