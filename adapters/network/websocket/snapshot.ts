/**
 * Transfers a snapshot in pieces, over a connection of its own (§7). If the connection is lost, the
 * next transfer of the same snapshot continues with piece `n`, the first that is missing.
 *
 *     leader      term, size, position, configuration, digest        piece  piece  …
 *     follower                                        ["continue", n]                ["received"]
 *
 * The follower stores each piece when it arrives, and verifies the digest at the end. With a codec
 * that gives other bytes each time, the next transfer has another digest, and begins again.
 */
import {
  catchError,
  defer,
  ignoreElements,
  Observable,
  of,
  switchMap,
  takeWhile,
  tap,
  throwError,
  timeout,
  timer,
} from 'rxjs';
import * as v from 'valibot';
import type { WebSocket } from 'ws';
import type { Term } from '../../../lib/position.js';
import type { Snapshot } from '../../../lib/snapshot.js';
import { inTurns } from '../../clock/in-turns.js';
import { crc32 } from '../../codec/checksum.js';
import { fieldsOf, naturalOf, packSnapshot, unpackSnapshot } from '../../codec/entries.js';
import { DecodeError, pack, unpackList } from '../../codec/message-pack.js';
import { valueCodec } from '../../codec/values.js';
import { errorMessage } from '../../errors.js';
import type {
  OutgoingSnapshot,
  SnapshotStore,
  SnapshotWriter,
} from '../../codec/snapshot-store.js';
import {
  digestOfEncoded,
  isFileDigest,
  isSnapshotLost,
  outgoingOf,
  outgoingStepsOf,
} from '../../codec/snapshot-store.js';
import type { InstallSnapshot } from '../network.js';
import { backoffMs } from '../network.js';
import { decodeControlFrame } from './handshake.js';
import type { Settings } from './options.js';
import { dial } from './outgoing.js';

const continueSchema = v.strictTuple([
  v.literal('continue'),
  v.pipe(v.number(), v.safeInteger(), v.minValue(0)),
]);
const receivedSchema = v.strictTuple([v.literal('received')]);

/** Encodes the snapshot of the header, which has a digest in place of the data. */
const digests = valueCodec<string>();

/**
 * One transfer. Completes when the peer has stored the snapshot. If the transfer fails, it reports
 * the cause and completes after a delay, so that the leader does not repeat it at once.
 * Errors with a StoreError if the snapshot is damaged: only another leader can help the peer.
 */
export function transferSnapshot<C, S>(
  install: InstallSnapshot<C, S>,
  settings: Settings<C, S>,
  onUnsendable?: (error: unknown) => void,
): Observable<never> {
  const { peers, report, scheduler, stallTimeoutMs: each } = settings;
  const { to, snapshot } = install;
  const onStalled = (): Observable<never> =>
    throwError(() => new Error(`no progress for ${each} ms`));
  return defer(() => {
    const address = peers(to);
    if (to === settings.id) throw new Error('the receiver is this node');
    if (address === undefined) throw new Error('its address is not known');
    return encode(snapshot.data, settings).pipe(
      tap({ error: (error: unknown) => onUnsendable?.(error) }),
      switchMap((outgoing) =>
        dial(to, address, 'snapshot', settings).pipe(
          switchMap(({ socket }) => upload(socket, install, outgoing, settings)),
          timeout({ each, scheduler, with: onStalled }),
        ),
      ),
    );
  }).pipe(
    takeWhile((isDone) => !isDone),
    catchError((error: unknown) => {
      if (isSnapshotLost(error)) throw error;
      report({ type: 'transferFailed', to, cause: errorMessage(error) });
      return timer(backoffMs(Infinity, settings), scheduler);
    }),
    ignoreElements(),
  );
}

/** Emits at once, unless the snapshot is a large state. Errors if it can't be sent. */
function encode<C, S>(
  data: S,
  { maxSnapshotBytes, scheduler, snapshots }: Settings<C, S>,
): Observable<OutgoingSnapshot> {
  return defer(() => {
    const steps = outgoingStepsOf(snapshots, data);
    return steps === null ? of(outgoingOf(snapshots, data)) : inTurns(steps, scheduler);
  }).pipe(
    tap(({ bytes }) => {
      if (bytes <= maxSnapshotBytes) return;
      throw new Error(`it has ${bytes} bytes, and maxSnapshotBytes is ${maxSnapshotBytes}`);
    }),
  );
}

/** Emits false after each piece that was sent, and true when the peer has stored the snapshot. */
function upload<C, S>(
  socket: WebSocket,
  { term, snapshot }: InstallSnapshot<C, S>,
  outgoing: OutgoingSnapshot,
  { maxSnapshotBytesPerSecond, scheduler }: Settings<C, S>,
): Observable<boolean> {
  return new Observable((subscriber) => {
    const { digest, bytes } = outgoing;
    const sendFrom = async (first: number): Promise<void> => {
      const begin = scheduler.now();
      let sentBytes = 0;
      for await (const piece of outgoing.read(first)) {
        if (subscriber.closed) return;
        await new Promise((resolve) => socket.send(piece, resolve));
        subscriber.next(false);
        sentBytes += piece.length;
        const aheadMs = begin + (sentBytes / maxSnapshotBytesPerSecond) * 1000 - scheduler.now();
        if (aheadMs > 1) await new Promise((resolve) => scheduler.schedule(resolve, aheadMs));
      }
    };
    socket.on('message', (data, isBinary) => {
      const json = decodeControlFrame(data as Buffer, isBinary);
      if (v.is(receivedSchema, json)) subscriber.next(true);
      else if (v.is(continueSchema, json)) {
        sendFrom(json[1]).catch((error: unknown) => subscriber.error(error));
      }
    });
    socket.send(pack([term, bytes, packSnapshot({ ...snapshot, data: digest }, digests)]));
  });
}

/** An incomplete snapshot, whose pieces are arriving. */
interface Download<S> {
  readonly digest: string;
  readonly writer: SnapshotWriter<S>;
  pieces: number;
  bytes: number;
  /** The CRC-32 of the pieces so far. A file has a digest of its own, and needs none. */
  checksum: number;
  /** The connection that brings the pieces. */
  connection: SnapshotConnection<S>;
}

export interface ReceivedSnapshot<S> {
  readonly term: Term;
  readonly snapshot: Snapshot<S>;
}

/** Stores the snapshot that peers send, one at a time. */
export class SnapshotReceiver<S> {
  download: Download<S> | null = null;
  private last: Promise<unknown> = Promise.resolve();

  constructor(
    readonly snapshots: SnapshotStore<S>,
    readonly maxBytes: number,
  ) {}

  /** Runs a step when all earlier steps are done, also those of other connections. */
  run<T>(step: () => Promise<T>): Promise<T> {
    const done = this.last.then(step);
    this.last = done.catch(() => undefined);
    return done;
  }

  close(): Promise<void> {
    return this.run(() => this.abort());
  }

  /** Deletes what has arrived of an incomplete snapshot. */
  async abort(): Promise<void> {
    const { download } = this;
    this.download = null;
    await download?.writer.abort();
  }
}

interface Step<S> {
  readonly answer?: readonly ['continue', number] | readonly ['received'];
  readonly received?: ReceivedSnapshot<S>;
}

export class SnapshotConnection<S> {
  private header: {
    readonly term: Term;
    readonly bytes: number;
    readonly snapshot: Snapshot<string>;
  } | null = null;

  constructor(private readonly receiver: SnapshotReceiver<S>) {}

  /**
   * Takes the next frame. Returns the answer to it, if there is one, and the snapshot when it is
   * complete. Rejects with a DecodeError for an unexpected frame, too many bytes and a wrong
   * digest, and with a StoreError.
   */
  receive(frame: Uint8Array, isBinary: boolean): Promise<Step<S>> {
    return this.receiver.run(async () => {
      try {
        if (!isBinary) throw new DecodeError('a text frame within a snapshot');
        return await this.step(frame);
      } catch (error) {
        // The next transfer must not continue after wrong pieces.
        if (this.receiver.download?.connection === this) await this.receiver.abort();
        throw error;
      }
    });
  }

  private async step(frame: Uint8Array): Promise<Step<S>> {
    const isFirst = this.header === null;
    const download = isFirst ? await this.begin(frame) : await this.store(frame);
    const { bytes = 0 } = this.header ?? {};
    if (download.bytes > bytes) throw new DecodeError('more bytes than announced');
    if (download.bytes === bytes) return { answer: ['received'], received: await this.finish() };
    return isFirst ? { answer: ['continue', download.pieces] } : {};
  }

  private async begin(frame: Uint8Array): Promise<Download<S>> {
    const { receiver } = this;
    const [term, bytes, packed] = fieldsOf(unpackList(frame), 3);
    if (!(packed instanceof Uint8Array)) throw new DecodeError('a snapshot without a header');
    this.header = {
      term: naturalOf(term),
      bytes: naturalOf(bytes),
      snapshot: unpackSnapshot(packed, digests),
    };
    if (this.header.bytes > receiver.maxBytes) {
      throw new DecodeError(`a snapshot of ${this.header.bytes} bytes`);
    }
    const digest = this.header.snapshot.data;
    const { download } = receiver;
    if (download?.digest === digest) {
      download.connection = this;
      return download;
    }
    await receiver.abort();
    const writer = receiver.snapshots.createForDigest?.(digest) ?? receiver.snapshots.create();
    return (receiver.download = {
      digest,
      writer,
      pieces: 0,
      bytes: 0,
      checksum: 0,
      connection: this,
    });
  }

  private async store(piece: Uint8Array): Promise<Download<S>> {
    const { download } = this.receiver;
    if (download?.connection !== this)
      throw new DecodeError('a newer connection has replaced this transfer');
    const checksum = isFileDigest(download.digest) ? 0 : crc32(piece, download.checksum);
    await download.writer.write(piece);
    download.checksum = checksum;
    download.pieces += 1;
    download.bytes += piece.length;
    return download;
  }

  private async finish(): Promise<ReceivedSnapshot<S>> {
    const { download, snapshots } = this.receiver;
    if (download === null || this.header === null) throw new DecodeError('no snapshot');
    // If this fails, `receive` deletes the pieces.
    const data = await download.writer.finish();
    this.receiver.download = null;
    // A codec may give other bytes for the decoded state than those that arrived.
    const isIntact = digestOfEncoded(download.bytes, download.checksum) === download.digest;
    if (!isIntact && snapshots.describe(data).digest !== download.digest) {
      throw new DecodeError('a wrong digest');
    }
    const { term, snapshot } = this.header;
    return { term, snapshot: { ...snapshot, data } };
  }
}
