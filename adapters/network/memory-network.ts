/**
 * A network within one process, for tests, simulations and browsers, without codecs and sockets. A
 * link between two nodes is an RxJS operator, so faults can be composed:
 *
 *     memoryNetwork({ link: (from, to) => pipe(loss(0.1), latency({ minimumMs: 5 })) })
 */
import type { MonoTypeOperatorFunction, SchedulerLike } from 'rxjs';
import {
  asyncScheduler,
  filter,
  groupBy,
  identity,
  ignoreElements,
  map,
  mergeMap,
  NEVER,
  Observable,
  of,
  startWith,
  Subject,
  tap,
  timer,
  withLatestFrom,
} from 'rxjs';
import type { NetworkAction } from '../../lib/action.js';
import type { NetworkInput } from '../../lib/input.js';
import type { NodeId } from '../../lib/position.js';
import { dropAfterDiagram } from '../clock/diagram-end.js';
import { classLostInClone } from '../codec/lost-class.js';
import { copyIfOffered, loadableStates, savedData } from '../codec/sealed-state.js';
import { ChannelStreams, type StreamFrame } from './channel/streams.js';
import { type InstallSnapshot, type Network, transfers } from './network.js';

/**
 * What one node sends to another: the input that the receiver will get, or a `stream` frame with
 * the requests that one `customReplica` sends to another.
 */
export interface Packet<C = unknown, S = unknown> {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly input: Exclude<NetworkInput<C, S>, { readonly type: 'snapshotSent' }> | StreamFrame;
}

export interface MemoryNetworkOptions<C = unknown, S = unknown> {
  /**
   * Returns the operator for packets in one direction. It must complete after its last packet.
   * Called once per direction and run of `from`, and once for each snapshot, whose transfer ends
   * when the operator completes. Default: packets arrive synchronously.
   */
  readonly link?: (from: NodeId, to: NodeId) => MonoTypeOperatorFunction<Packet<C, S>>;
}

export interface MemoryNetwork<C = unknown, S = unknown> {
  /** The network adapter of one node. A node may restart, but not run twice at a time. */
  node(id: NodeId): Network<C, S>;
}

/**
 * Creates a network. Each packet is a structured clone, so nodes share no objects. Packets to a
 * node that is not running are lost. When a node ends, its messages in transit still arrive, but a
 * snapshot does not. The stream errors if a node sends a message to itself, or one that can't be
 * cloned.
 *
 *     actions of A     -m-----i----|      m: sendMessage to B, i: installSnapshot to B
 *     inputs of A      -------s----|      s: snapshotSent
 *     inputs of B      -r-----p-------    r: received, p: snapshotReceived
 *
 * @example
 * ```ts
 * import { loop, raft, type Adapters } from 'rxraft';
 * import { latency, memoryNetwork } from 'rxraft/network/memory';
 * import { memoryStore } from 'rxraft/storage/memory';
 *
 * declare function others(): Pick<Adapters, 'clock' | 'stateMachine'>;
 *
 * const network = memoryNetwork<unknown, unknown>({ link: () => latency({ minimumMs: 5 }) });
 * const initialVoters = ['a', 'b', 'c'];
 * for (const id of initialVoters) {
 *   const { recovered, storage } = memoryStore();
 *   const core = raft({ id, initialVoters, ...recovered });
 *   loop(core, { ...others(), storage, network: network.node(id) }).subscribe();
 * }
 * ```
 */
export function memoryNetwork<C = unknown, S = unknown>(
  options: MemoryNetworkOptions<C, S> = {},
): MemoryNetwork<C, S> {
  const { link = () => identity } = options;
  const inboxes = new Map<NodeId, (packet: Packet<C, S>) => void>();
  let streamIds = 0;
  let hasWarned = false;
  const onLost = (name: string): void => {
    if (hasWarned) return;
    hasWarned = true;
    console.warn(
      `rxraft: memoryNetwork strips the class ${name} from a snapshot. Unless the option load ` +
        'of stateMachine restores it, a late node may get other results',
    );
  };
  const carry = (packet$: Observable<Packet<C, S>>, from: NodeId, to: NodeId) =>
    packet$.pipe(
      link(from, to),
      map((packet) =>
        packet.input.type === 'received' ? cloneMessage(packet) : cloneSnapshot(packet, onLost),
      ),
      tap((packet) => inboxes.get(packet.to)?.(packet)),
      ignoreElements(),
    );
  const run = (id: NodeId, streams: ChannelStreams, action$: Observable<NetworkAction<C, S>>) =>
    new Observable<NetworkInput<C, S>>((inbox) => {
      if (inboxes.has(id)) {
        inbox.error(new Error(`node ${JSON.stringify(id)} already runs on this network`));
        return;
      }
      const packet$ = new Subject<Packet<C, S>>();
      const install$ = new Subject<InstallSnapshot<C, S>>();
      const fail = (error: unknown): void => inbox.error(error);
      inboxes.set(id, ({ from, input }) =>
        input.type === 'stream' ? streams.onFrame(from, input) : inbox.next(input),
      );
      const detach = streams.attach({
        hasRoomFor: (to) => to !== id && inboxes.has(to),
        nextAsk: () => (streamIds += 1),
        progress$: NEVER,
        sendInOrder: (to, frame) => (packet$.next(packetOf(id, to, frame)), true),
      });
      inbox.add(() => {
        inboxes.delete(id);
        detach();
        packet$.complete();
      });
      const messages = packet$
        .pipe(
          groupBy((packet) => packet.to),
          mergeMap((group$) => carry(group$, id, group$.key)),
        )
        .subscribe({ error: fail });
      dropAfterDiagram(messages);
      const sent$ = transfers(install$, ({ to, term, snapshot }) => {
        const input = { type: 'snapshotReceived', from: id, term, snapshot } as const;
        return carry(of(packetOf<C, S>(id, to, input)), id, to);
      });
      inbox.add(sent$.subscribe({ next: (input) => inbox.next(input), error: fail }));
      const route = (action: NetworkAction<C, S>): void => {
        if (action.type === 'installSnapshot') return install$.next(action);
        const { message } = action;
        for (const to of action.type === 'sendMessage' ? [action.to] : action.to) {
          packet$.next(packetOf(id, to, { type: 'received', message }));
        }
      };
      inbox.add(
        action$.pipe(tap(route)).subscribe({ error: fail, complete: () => inbox.complete() }),
      );
    });
  return {
    node(id) {
      const streams = new ChannelStreams();
      const network: Network<C, S> = (action$) => run(id, streams, action$);
      return Object.assign(network, { streams });
    },
  };
}

/** Leaves only the entries to `structuredClone`, which is slow for the many heartbeats. */
function cloneMessage<T>(value: T): T {
  if (value === null || ['number', 'string', 'boolean'].includes(typeof value)) return value;
  if (Array.isArray(value) && value.length === 0) return [] as T;
  if (value?.constructor !== Object) return structuredClone(value);
  const copy: T = { ...value };
  for (const key in copy) copy[key] = cloneMessage(copy[key]);
  return copy;
}

function cloneSnapshot<C, S>(
  packet: Packet<C, S>,
  onLostClass: (name: string) => void,
): Packet<C, S> {
  const { input } = packet;
  if (input.type !== 'snapshotReceived') return structuredClone(packet);
  const { data, ...head } = input.snapshot;
  const sealedCopy = copyIfOffered(data);
  const snapshot = { ...structuredClone(head), data: sealedCopy ?? structuredClone(data) };
  const lost = sealedCopy === null ? classLostInClone(data, snapshot.data) : null;
  // A state machine keeps the data of its snapshots from changing, so the nodes can share it.
  if (lost !== null && [loadableStates, savedData].some((all) => all.has(data as object)))
    return packet;
  if (lost !== null) onLostClass(lost);
  return { ...packet, input: { ...input, snapshot } };
}

function packetOf<C, S>(from: NodeId, to: NodeId, input: Packet<C, S>['input']): Packet<C, S> {
  if (from === to) throw new Error(`node ${JSON.stringify(from)} sends to itself`);
  return { from, to, input };
}

/** Each packet takes `minimumMs`, and a random part of `jitterMs` more. */
export interface Latency {
  readonly minimumMs: number;
  /** With it, packets can arrive out of order. Default 0. */
  readonly jitterMs?: number;
  /** Returns a number from 0 to below 1. Default `Math.random`. */
  readonly random?: () => number;
  /** Default `asyncScheduler`. */
  readonly scheduler?: SchedulerLike;
}

/**
 * A link that delays packets.
 *
 *     packets           -a--b----|
 *     latency 3         ----a--b----|
 */
export function latency<T>(options: Latency): MonoTypeOperatorFunction<T> {
  const {
    minimumMs,
    jitterMs: spreadMs = 0,
    random = Math.random,
    scheduler = asyncScheduler,
  } = options;
  return mergeMap((packet) => {
    const durationMs = spreadMs === 0 ? minimumMs : minimumMs + spreadMs * random();
    return timer(durationMs, scheduler).pipe(map(() => packet));
  });
}

/**
 * A link that loses packets with this probability, from 0 to 1. `random` returns a number below 1.
 *
 *     packets           -a--b--c-|
 *     loss              -a-----c-|
 */
export function loss<T>(
  probability: number,
  random: () => number = Math.random,
): MonoTypeOperatorFunction<T> {
  return filter(() => random() >= probability);
}

/**
 * A link that duplicates packets with this probability, from 0 to 1. Followed by `latency` with
 * jitter, the two arrive at different times.
 *
 *     packets           -a----b--|
 *     duplication       -(aa)-b--|
 */
export function duplication<T>(
  probability: number,
  random: () => number = Math.random,
): MonoTypeOperatorFunction<T> {
  return mergeMap((packet) => (random() < probability ? of(packet, packet) : of(packet)));
}

/**
 * A link that reorders packets: with this probability, from 0 to 1, it holds one back until the
 * next one has passed, or the sender ends.
 *
 *     packets           -a--b----c--|
 *     reordering        ----(ba)-c--|
 */
export function reordering<T>(
  probability: number,
  random: () => number = Math.random,
): MonoTypeOperatorFunction<T> {
  return (packet$) =>
    new Observable((subscriber) => {
      const held: T[] = [];
      const release = (): void => held.splice(0).forEach((packet) => subscriber.next(packet));
      return packet$.subscribe({
        next: (packet) => {
          if (held.length === 0 && random() < probability) {
            held.push(packet);
            return;
          }
          subscriber.next(packet);
          release();
        },
        error: (error: unknown) => subscriber.error(error),
        complete: () => {
          release();
          subscriber.complete();
        },
      });
    });
}

/**
 * A link that loses all packets while the latest value of `cut$` is true. Before `latency`, it
 * loses what is sent meanwhile, after it, what would arrive. A link subscribes when it is first
 * used, so `cut$` should replay its latest value, like a BehaviorSubject.
 *
 *     packets           -a--b--c--d-|
 *     cut$              --t----f-----     t: true, f: false
 *     partition         -a-----c--d-|
 */
export function partition<T>(cut$: Observable<boolean>): MonoTypeOperatorFunction<T> {
  return (packet$) =>
    packet$.pipe(
      withLatestFrom(cut$.pipe(startWith(false))),
      filter(([, cut]) => !cut),
      map(([packet]) => packet),
    );
}
