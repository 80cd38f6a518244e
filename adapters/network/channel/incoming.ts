/** Listens to the channels, answers their frames, and emits the messages and snapshots. */
import { Observable, Subscription } from 'rxjs';
import type { NetworkInput } from '../../../lib/input.js';
import type { NodeId } from '../../../lib/position.js';
import { unpackSnapshot } from '../../codec/entries.js';
import { messageCodec } from '../../codec/messages.js';
import { errorMessage } from '../../errors.js';
import type { DropCause, NetworkEvent } from '../network.js';
import { withClusterId } from '../network.js';
import { decodeNote, withNote } from '../tried-note.js';
import type { Content, Envelope } from './frames.js';
import { clusterIdOffset, frameOf, validateFrame } from './frames.js';
import type { Channel, ChannelSettings, Inputs, PeerChannel } from './options.js';
import type { ChannelSender } from './outgoing.js';
import { partBytes, PartReader } from './parts.js';
import type { ChannelStreams } from './streams.js';
import type { TwinCheck } from './twins.js';

/** A newer channel replaces an older one to the same peer. Unsubscribing removes all listeners. */
export function listen<C, S>(
  sender: ChannelSender,
  streams: ChannelStreams,
  twins: TwinCheck,
  settings: ChannelSettings<C, S>,
  report: (event: NetworkEvent) => void,
): Observable<NetworkInput<C, S>> {
  return new Observable((subscriber) => {
    const inputs: Inputs<C, S> = settings.inputsOf?.(subscriber, sender, report) ?? subscriber;
    const read = frameReader(settings, report, (input) => inputs.next(input));
    const readPart = partReader(settings, report);
    const onFrame = (channel: Channel, data: unknown, peer: NodeId | null): void => {
      const frame = subscriber.closed ? null : read(data, peer);
      if (frame === null) return;
      const { from, type } = frame;
      if (from === settings.id) {
        const error = twins.onFrame(channel, frame);
        if (error !== null) subscriber.error(error);
      } else if (type === 'hello') {
        sender.reset(from);
      } else if (type === 'answer') {
        sender.onAnswer(from, frame.ask);
      } else if (type === 'stream') {
        streams.onFrame(from, frame);
      } else if (frame.ask !== null) {
        if (type === 'part') {
          sender.progress$.next(from);
          for (const each of readPart(frame)) onFrame(channel, each, peer);
        }
        if (inputs.holdsAnswer?.(channel, frame)) return;
        sender.post(channel, [from], { type: 'answer', ask: frame.ask });
      }
    };
    const listeners = new Map<NodeId | null, Subscription>();
    const add = (added: PeerChannel): void => {
      const { channel, peer } = added;
      listeners.get(peer)?.unsubscribe();
      const onMessage = ({ data }: { readonly data: unknown }): void =>
        onFrame(channel, data, peer);
      // The browser could not deserialize the data.
      const onError = (): void => onFrame(channel, null, peer);
      channel.addEventListener('message', onMessage);
      channel.addEventListener('messageerror', onError);
      const listener = new Subscription(() => {
        channel.removeEventListener('message', onMessage);
        channel.removeEventListener('messageerror', onError);
        subscriber.remove(listener);
      });
      listeners.set(peer, listener);
      subscriber.add(listener);
      channel.start?.();
      sender.add(added);
      if (peer === null) twins.ask(channel);
    };
    const error = (cause: unknown): void => subscriber.error(cause);
    subscriber.add(settings.channels.subscribe({ next: add, error }));
  });
}

/** Returns a function that gives the frames of a transfer at its last part. */
function partReader<C, S>(
  { maxFrameBytes, maxSnapshotBytes }: ChannelSettings<C, S>,
  report: (event: NetworkEvent) => void,
): (part: Envelope & Extract<Content, { readonly type: 'part' }>) => readonly unknown[] {
  const maxBytes = maxSnapshotBytes + 2 * (maxFrameBytes + partBytes.maximum);
  const reader = new PartReader(maxBytes);
  return (part) => {
    const { rxraft, cluster, from, to, voters = 0, length, offset } = part;
    if (length > maxBytes) {
      if (offset === 0)
        report({ type: 'dropped', from, reason: 'tooLarge', cause: `${length} bytes` });
      return [];
    }
    try {
      // A part within a part is malformed.
      return (reader.read(part) as readonly Content[]).map((content) =>
        content.type === 'part' ? null : { ...content, rxraft, cluster, from, to, voters },
      );
    } catch (error) {
      report({ type: 'dropped', from, reason: 'malformed', cause: errorMessage(error) });
      return [];
    }
  };
}

type Payload = Extract<Content, { readonly type: 'message' | 'snapshot' }>;

interface Drop {
  readonly reason: DropCause;
  readonly cause: string;
}

/**
 * Returns a function that passes on the input of a frame, and returns the frame if it is to be
 * handled further. Faults are reported, and it returns null.
 */
function frameReader<C, S>(
  settings: ChannelSettings<C, S>,
  report: (event: NetworkEvent) => void,
  onInput: (input: NetworkInput<C, S>) => void,
): (data: unknown, peer: NodeId | null) => (Envelope & Content) | null {
  const { commands, snapshots, maxFrameBytes, maxSnapshotBytes } = settings;
  const codec = messageCodec(commands);

  const inputOf = (frame: Envelope & Payload): NetworkInput<C, S> | Drop => {
    const { from, to, bytes, voters = 0 } = frame;
    const limit = frame.type === 'message' ? maxFrameBytes : maxSnapshotBytes;
    if (bytes.length > limit) return { reason: 'tooLarge', cause: `${bytes.length} bytes` };
    try {
      if (frame.type === 'snapshot') {
        const snapshot = unpackSnapshot(bytes, snapshots);
        return { type: 'snapshotReceived', from, term: frame.term, snapshot };
      }
      const clusterId = voters >= clusterIdOffset ? voters - clusterIdOffset : undefined;
      const note = decodeNote(to.at(-1) ?? '');
      const message = withNote(withClusterId(codec.decode(bytes), clusterId), note);
      if (message.from === from) return { type: 'received', message };
      return { reason: 'foreignSender', cause: `the sender is ${message.from}` };
    } catch (error) {
      return { reason: 'malformed', cause: errorMessage(error) };
    }
  };

  return (data, peer) => {
    const frame = frameOf(data);
    if (typeof frame === 'string') {
      report({ type: 'refused', from: peer, reason: frame });
      return null;
    }
    const fault = validateFrame(frame, settings, peer);
    if (fault === 'sender' && peer === null) {
      // An echo, or a frame of another run with this id. Those of `twins.ts` are no fault.
      const { from, to } = frame;
      if (!to.includes(from)) report({ type: 'refused', from, reason: fault });
      return frame;
    }
    if (fault !== null) {
      if (fault !== 'elsewhere') report({ type: 'refused', from: frame.from, reason: fault });
      return null;
    }
    if (frame.type !== 'message' && frame.type !== 'snapshot') return frame;
    const input = inputOf(frame);
    if ('type' in input) {
      onInput(input);
      return frame;
    }
    report({ type: 'dropped', from: frame.from, ...input });
    // A dropped message has been read, and frees its part of the window.
    return frame.type === 'message' ? frame : null;
  };
}
