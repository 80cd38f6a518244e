/**
 * Encodes and decodes the large snapshots of a `valueCodec` in short steps. `channelNetwork` passes
 * this in, so that the bundle of a room lacks it.
 */
import type { Observable, Subscriber } from 'rxjs';
import { defer, switchMap } from 'rxjs';
import type { NetworkInput } from '../../../lib/input.js';
import type { NodeId } from '../../../lib/position.js';
import { inTurns } from '../../clock/in-turns.js';
import { currentScheduler } from '../../clock/turn-scheduler.js';
import { trusted } from '../../codec/isolation.js';
import type { Steps } from '../../codec/large-state.js';
import {
  ChunksDecoder,
  chunksOf,
  encodeLarge,
  isLarge,
  lengthOf,
} from '../../codec/large-state.js';
import type { Codec } from '../../codec/values.js';
import { optionsOfValueCodec } from '../../codec/values.js';
import { errorMessage } from '../../errors.js';
import type { NetworkEvent } from '../network.js';
import type { Frame } from './frames.js';
import type { Channel, ChannelSettings, Inputs } from './options.js';
import type { ChannelSender } from './outgoing.js';
import { transferSnapshot } from './snapshot.js';

/** The data of a large snapshot on its way from the frame to `LargeInputs`. */
class Undecoded<S> {
  constructor(readonly steps: Steps<S>) {}
}

/** `whole` is the `snapshotCodec` of `codec`. */
export function snapshotSettingsOf<C, S>(
  codec: Codec<S>,
  whole: Codec<S>,
): Pick<ChannelSettings<C, S>, 'snapshots' | 'inputsOf'> {
  if (optionsOfValueCodec(codec) === undefined) return { snapshots: whole };
  const decode = (bytes: Uint8Array): S =>
    isLarge(bytes)
      ? (new Undecoded(decodeChunks(bytes, new ChunksDecoder(codec, whole))) as S)
      : whole.decode(bytes);
  return {
    snapshots: trusted({ ...whole, decode }),
    inputsOf: (subscriber, sender, report) => new LargeInputs(subscriber, sender, report),
  };
}

/** `transferSnapshot`, which encodes a large state ahead. */
export function transferWith<C, S>(codec: Codec<S>): typeof transferSnapshot<C, S> {
  return (install, sender, settings, ...reports) => {
    const send = (snapshots: Codec<S>): Observable<never> =>
      transferSnapshot(install, sender, { ...settings, snapshots }, ...reports);
    const { snapshots } = settings;
    return defer(() => {
      const steps = encodeLarge(install.snapshot.data, codec);
      if (steps === null) return send(snapshots);
      return inTurns(joined(steps), currentScheduler()).pipe(
        switchMap((bytes) =>
          send(bytes ? trusted({ ...snapshots, encode: () => bytes }) : snapshots),
        ),
      );
    });
  };
}

function* joined(steps: Steps<Uint8Array[] | null>): Steps<Uint8Array | null> {
  const parts = yield* steps;
  if (parts === null) return null;
  const bytes = new Uint8Array(lengthOf(parts));
  let offset = 0;
  for (const chunk of chunksOf(parts)) {
    bytes.set(chunk, offset);
    offset += chunk.length;
    yield;
  }
  return bytes;
}

function* decodeChunks<S>(bytes: Uint8Array, decoder: ChunksDecoder<S>): Steps<S> {
  for (const chunk of chunksOf([bytes])) {
    decoder.add(chunk);
    yield;
  }
  return decoder.end();
}

/**
 * Emits a large snapshot when it is decoded, and messages meanwhile. It decodes one at a time, and
 * a later one replaces it. The sender gets its answer only at the end: otherwise it would find the
 * old log here, and send the snapshot again.
 */
class LargeInputs<C, S> implements Inputs<C, S> {
  private current: { readonly from: NodeId; readonly stop: () => void } | null = null;
  /** The sender repeats its last part with the same number, so one answer is enough. */
  private heldAnswer: (() => void) | null = null;

  constructor(
    private readonly subscriber: Subscriber<NetworkInput<C, S>>,
    private readonly sender: ChannelSender,
    private readonly report: (event: NetworkEvent) => void,
  ) {
    subscriber.add(() => this.stop());
  }

  next(input: NetworkInput<C, S>): void {
    if (input.type !== 'snapshotReceived' || !(input.snapshot.data instanceof Undecoded)) {
      return this.subscriber.next(input);
    }
    const { from, snapshot } = input;
    this.stop();
    const decoding = inTurns((snapshot.data as Undecoded<S>).steps, currentScheduler()).subscribe({
      next: (data) => {
        const { heldAnswer } = this;
        this.stop();
        this.subscriber.next({ ...input, snapshot: { ...snapshot, data } });
        heldAnswer?.();
      },
      error: (error: unknown) => {
        this.stop();
        this.report({ type: 'dropped', from, reason: 'malformed', cause: errorMessage(error) });
      },
    });
    this.current = { from, stop: () => decoding.unsubscribe() };
  }

  holdsAnswer(channel: Channel, frame: Frame): boolean {
    const isSnapshot =
      frame.type === 'snapshot' || (frame.type === 'part' && frame.lane === 'snapshot');
    if (!isSnapshot || frame.from !== this.current?.from) return false;
    const { from, ask } = frame;
    this.heldAnswer = () => this.sender.post(channel, [from], { type: 'answer', ask });
    return true;
  }

  private stop(): void {
    this.current?.stop();
    this.current = this.heldAnswer = null;
  }
}
