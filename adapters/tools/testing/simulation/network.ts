/** A model of a network that encodes, drops, repeats, delays and reorders messages. */
import type { OperatorFunction } from 'rxjs';
import { Observable } from 'rxjs';
import type { Message, NetworkAction, NetworkInput } from '../../../../lib/index.js';
import { byteCodec, messageCodec } from '../../../codec/index.js';
import { packSnapshot, unpackSnapshot } from '../../../codec/internal.js';
import { Random } from './faults.js';
import { describeMessage, describeSnapshot } from './history.js';
import { randomStreams, type World } from './world.js';

type Input = NetworkInput<Uint8Array, Uint8Array>;
type Sent = NetworkAction<Uint8Array, Uint8Array>;
type Install = Extract<Sent, { type: 'installSnapshot' }>;

const codec = messageCodec(byteCodec);

type Inbox = (receive: () => Input) => void;

/** One direction between two nodes. */
interface Link {
  /** As `from>to`. */
  readonly name: string;
  readonly from: string;
  readonly to: string;
  /** Names its random stream. */
  readonly code: number;
  /** How many messages were sent. */
  messages: number;
  /** When the last one arrives. */
  lastAt: number;
}

export class SimulatedNetwork {
  messages = 0;
  /** Links that lose everything, as `from>to`. */
  readonly cut = new Set<string>();
  /** Only running nodes have an inbox. */
  private readonly inboxes = new Map<string, Inbox>();
  /** The inboxes of second processes with the id of a node. */
  private readonly twins = new Map<string, Inbox>();
  /** By node, how often its disk was replaced. */
  private readonly successions = new Map<string, number>();
  /** By sender and receiver. */
  private readonly links = new Map<string, Map<string, Link>>();

  constructor(
    private readonly world: World,
    private readonly ids: readonly string[],
  ) {
    for (const id of ids) this.links.set(id, new Map());
  }

  /** Loses the messages that are on their way to a node, whose disk is being replaced. */
  replace(id: string): void {
    this.successions.set(id, (this.successions.get(id) ?? 0) + 1);
  }

  /** The adapter of one run of a node. `enter` runs work in the node's event loop. */
  adapter(
    id: string,
    enter: (work: () => void) => void,
    isTwin = false,
  ): OperatorFunction<Sent, Input> {
    const inboxes = isTwin ? this.twins : this.inboxes;
    return (action$) =>
      new Observable<Input>((subscriber) => {
        const transfers = new Set<string>();
        const inbox: Inbox = (receive) =>
          enter(() => {
            if (!subscriber.closed) subscriber.next(receive());
          });
        inboxes.set(id, inbox);
        subscriber.add(() => {
          if (inboxes.get(id) === inbox) inboxes.delete(id);
        });
        const onSent = (to: string): void => {
          transfers.delete(to);
          inbox(() => ({ type: 'snapshotSent', to }));
        };
        subscriber.add(
          action$.subscribe({
            next: (action) => {
              if (action.type !== 'installSnapshot') this.send(id, action);
              else if (!transfers.has(action.to)) {
                transfers.add(action.to);
                this.install(id, action, () => {
                  if (!subscriber.closed) onSent(action.to);
                });
              }
            },
            error: (error: unknown) => subscriber.error(error),
            complete: () => subscriber.complete(),
          }),
        );
      });
  }

  private send(from: string, action: Exclude<Sent, Install>): void {
    const bytes = codec.encode(action.message);
    if (action.type === 'sendMessage') this.sendBytes(this.link(from, action.to), bytes);
    else for (const to of action.to) this.sendBytes(this.link(from, to), bytes);
  }

  private link(from: string, to: string): Link {
    return this.links.get(from)?.get(to) ?? this.newLink(from, to);
  }

  private newLink(from: string, to: string): Link {
    const code = this.ids.indexOf(from) * 16 + this.ids.indexOf(to);
    const link = { name: `${from}>${to}`, from, to, code, messages: 0, lastAt: 0 };
    this.links.get(from)?.set(to, link);
    return link;
  }

  private sendBytes(link: Link, bytes: Uint8Array): void {
    this.messages += 1;
    const { history } = this.world;
    const receive = (): Input => {
      const message: Message<Uint8Array> = codec.decode(bytes);
      history.digest.addBytes(bytes);
      history.add(link.to, markOf[message.type], () => describeMessage(message));
      return { type: 'received', message };
    };
    for (const delayMs of this.delays(link)) this.deliver(link, delayMs, receive);
  }

  /** A twin gets what was sent to its id after it has started. */
  private deliver({ name, to }: Link, delayMs: number, receive: () => Input): void {
    const succession = this.successions.get(to);
    const twin = this.twins.get(to);
    this.world.time.after(delayMs, () => {
      if (this.cut.has(name) || succession !== this.successions.get(to)) return;
      this.inboxes.get(to)?.(receive);
      twin?.(receive);
    });
  }

  /** Takes three times as long as a message. `onSent` is called even if the snapshot is lost. */
  private install(from: string, { to, term, snapshot }: Install, onSent: () => void): void {
    const { time, history, profile } = this.world;
    const link = this.link(from, to);
    const bytes = packSnapshot(snapshot, byteCodec);
    const delays = this.delays(link);
    const receive = (): Input => {
      history.digest.addBytes(bytes);
      history.add(to, 'S', () => describeSnapshot(from, term, snapshot));
      return { type: 'snapshotReceived', from, term, snapshot: unpackSnapshot(bytes, byteCodec) };
    };
    for (const delayMs of delays) this.deliver(link, 3 * delayMs, receive);
    time.after(3 * (delays[0] ?? profile.heartbeatMs), onSent);
  }

  /** When the copies of the next message arrive: none, one or two. */
  private delays(link: Link): readonly number[] {
    const { world } = this;
    const { profile, decisions, time } = world;
    const { name, code } = link;
    const number = (link.messages += 1);
    if (this.cut.has(name)) return [];
    if (decisions.faultsEnded) return [1];
    const random = Random.of(world.seed, randomStreams.message, code, number);
    let delayMs = profile.latencyMs + random.next() * profile.jitterMs;
    if (decisions.happens('drop', name, number, profile.drop, random)) return [];
    const isLate = decisions.happens('delay', name, number, profile.delay, random);
    const extraMs = random.next() * profile.longMs;
    if (isLate) delayMs += extraMs;
    else if (profile.keepsOrder) delayMs = Math.max(delayMs, link.lastAt - time.now);
    if (!isLate && time.now + delayMs < link.lastAt) decisions.counts.reorder += 1;
    if (!isLate) link.lastAt = time.now + delayMs;
    const isTwice = decisions.happens('duplicate', name, number, profile.duplicate, random);
    if (!isTwice) return [delayMs];
    const gapMs = random.chance(0.3) ? profile.longMs : profile.jitterMs;
    return [delayMs, delayMs + random.next() * gapMs];
  }
}

const markOf = {
  preVoteCall: 'Q',
  preVoteReply: 'V',
  requestVoteCall: 'q',
  requestVoteReply: 'v',
  appendEntriesCall: 'e',
  appendEntriesReply: 'a',
  removalNotice: 'n',
  exclusionNotice: 'E',
  timeoutNow: 'N',
} as const satisfies { [T in Message['type']]: string };
