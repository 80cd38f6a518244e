/**
 * One run of a member: a `customReplica` with three additions.
 *
 * - identity.ts wraps the storage, and saves the member's id and the room's history with each vote.
 * - presence.ts wraps the channel, and carries the announcements of the members.
 * - membership.ts runs on the leader, and turns the announcements into changes of the members.
 *
 * Announcements only decide which change to propose. Each change of the voters is a joint
 * consensus, so a wrong list of online members loses no data.
 */
import type { Observable, SchedulerLike } from 'rxjs';
import {
  auditTime,
  distinctUntilChanged,
  EMPTY,
  filter,
  ignoreElements,
  map,
  merge,
  observeOn,
  ReplaySubject,
  Subject,
} from 'rxjs';
import type { Action, ClusterConfig, Input, NodeId } from '../../../lib/index.js';
import { ConfigError, isVoter, ofType, shareNode, uniqueNodes } from '../../../lib/index.js';
import { hasQuorum, sameIds } from '../../../lib/internal.js';
import { ticks } from '../../clock/internal.js';
import { fingerprintOf } from '../../codec/internal.js';
import { byteCodec } from '../../codec/index.js';
import { Overloaded } from '../../errors.js';
import { channelSettingsOf, networkOnChannels } from '../../network/internal.js';
import type { Link, NetworkEvent } from '../../network/internal.js';
import { replicaOn } from '../reducer/handle.js';
import { reducerMachine } from '../reducer/machine.js';
import type { Replica, AddedName } from '../reducer/options.js';
import { startCustomReplica } from '../reducer/start-custom.js';
import { onEach } from '../replica/duties/duty.js';
import type { OwnView } from '../replica/duties/own-view.js';
import { RoomListener } from './applied.js';
import { foundRoom } from './founding.js';
import type { IdentifiedStore, Identity } from './identity.js';
import { idleClock } from './idle-clock.js';
import { logBytes, maxMembers, tickMs } from './limits.js';
import { isSettled, manageMembers } from './membership.js';
import type { RoomOptions } from './options.js';
import type { Announcement, Program } from './presence.js';
import { Presence, startsElsewhere } from './presence.js';
import type { RoomView } from './view.js';
import { viewOf } from './view.js';

export interface Settings<State, Command, Result> extends RoomOptions<
  State,
  Command,
  Result,
  string
> {
  readonly about: string;
  readonly timeoutMs: number;
  readonly scheduler: SchedulerLike;
}

export class RunningMember<State, Command, Result> {
  readonly identity: Identity;
  readonly presence: Presence;
  readonly replica: Omit<Replica<State, Command, Result>, AddedName>;
  readonly listener: RoomListener<State, Command, Result>;
  /** Emits at least once per tick, from the moment at which the store is read. */
  readonly view$ = new ReplaySubject<RoomView>(1);
  /** Further inputs for the core. */
  readonly input$ = new Subject<Input<never, never>>();
  /** Emits when this run has ended. Emitting ends it. */
  readonly ended$ = new ReplaySubject<void>(1);
  /** `startCustomReplica` passes it to the duty, before it opens the network. */
  node!: OwnView;
  action$!: Observable<Action>;
  private readonly program: Program;
  private isLeaving = false;
  private lacksMajority = false;
  private settled: ClusterConfig | undefined;
  /** The members that have sent a message since the last timeout. */
  private readonly senders = new Set<NodeId>();
  private readonly warnings = new Set<string>();

  /** Runs until `ended$` emits. Throws a ConfigError or a StoreError. */
  constructor(
    readonly settings: Settings<State, Command, Result>,
    readonly identified: IdentifiedStore,
    private readonly link: Link,
    private readonly onError: (error: unknown) => void,
  ) {
    const { name, scheduler, version = 1 } = settings;
    const { identity, store } = identified;
    const { id } = (this.identity = identity);
    this.program = { version, initial: fingerprintOf(settings.initialState) };
    this.presence = new Presence(name, identity, () => this.announcement());
    const options: Parameters<typeof startCustomReplica<State, Command, Result>>[0] = {
      ...settings,
      id,
      store,
      initialVoters: [],
      snapshotEvery: settings.snapshotEvery ?? { entries: 1000, bytes: logBytes },
      clock: settings.clock ?? idleClock(() => this.isIdle, scheduler),
      network: networkOnChannels(
        channelSettingsOf({
          id,
          scheduler,
          cluster: name,
          channels: this.presence.around(link.channel$),
          commands: byteCodec,
          snapshots: byteCodec,
          probeMs: { minimum: tickMs, maximum: tickMs },
        }),
        { onEvent: (event) => this.onNetworkEvent(event) },
      ),
      steering: {
        duty: (node) => this.run(node),
        limits: { trailingBytes: logBytes },
        input$: this.input$,
        crash$: this.ended$,
      },
    };
    const machine = reducerMachine(options);
    this.listener = new RoomListener(machine);
    this.replica = replicaOn(startCustomReplica(options, machine), machine);
    this.replica.status$.subscribe({ error: (error: unknown) => onError(inRoomWords(error)) });
  }

  /** The founder has a vote, whatever its option says. */
  get mayVote(): boolean {
    const { id, tracker } = this.node;
    return this.settings.mayVote !== false || isVoter(tracker.current.config, id);
  }

  get isOnlyVoter(): boolean {
    const { voters, newVoters } = this.node.tracker.current.config;
    return sameIds([...voters, ...newVoters], [this.identity.id]);
  }

  get view(): RoomView {
    return viewOf(this.node, this.presence, this.identity, this.settled);
  }

  setLeaving(isLeaving: boolean): void {
    this.isLeaving = isLeaving;
    this.presence.announce();
    this.presence.changed$.next();
  }

  private get isFounding(): boolean {
    return this.settings.create === true && this.identity.history === null;
  }

  /** A leader that gets no answers must go on counting heartbeats, to step down in time. */
  private get isIdle(): boolean {
    const { id, tracker } = this.node;
    const hasAnswered = (each: NodeId): boolean => each === id || this.senders.has(each);
    return this.presence.isIdle && hasQuorum(tracker.current.config, hasAnswered);
  }

  private run(node: OwnView): Observable<never> {
    this.node = node;
    this.action$ = node.action$.pipe(shareNode());
    const { presence, program } = this;
    const { tracker, stored, scheduler: upkeep } = node;
    const tick$ = ticks(tickMs, upkeep, observeOn(upkeep));
    const change$ = merge(tracker.status$, presence.changed$).pipe(auditTime(0, upkeep));
    // The others wait for these changes, so they are announced before the next tick.
    const news$ = change$.pipe(
      map(() => {
        const { role, appliedIndex } = tracker.current;
        const { index } = tracker.config$.value;
        return `${role} ${appliedIndex >= index && index}`;
      }),
      distinctUntilChanged(),
    );
    const loaded$ = change$.pipe(filter(() => tracker.current.appliedIndex >= stored.commit));
    return merge(
      onEach(tracker.config$.pipe(filter(isSettled)), ({ config }) => (this.settled = config)),
      this.action$.pipe(ignoreElements()),
      onEach(this.link.isConnected$, (isConnected) => presence.onLink(isConnected)),
      onEach(tracker.sender$, (sender) => this.senders.add(sender)),
      onEach(node.input$.pipe(ofType('timedOut')), () => this.senders.clear()),
      onEach(tick$, () => presence.onTick()),
      onEach(news$, () => presence.announce()),
      onEach(loaded$, () => this.onView(this.view)),
      manageMembers(node, presence, program),
      this.isFounding ? foundRoom(node, presence, this.identity) : EMPTY,
    );
  }

  private announcement(): Announcement {
    const { current, config$ } = this.node.tracker;
    const isLeader = current.role === 'leader';
    return {
      ...this.program,
      about: this.settings.about,
      isLeaving: this.isLeaving,
      isLeader,
      lacksMajority: this.lacksMajority,
      // A follower with `mayVote: false` announces 0, so no leader of any release gives it a vote.
      appliedIndex: isLeader || this.settings.mayVote !== false ? current.appliedIndex : 0,
      ...(!this.mayVote && { mayVote: false }),
      ...(this.identity.hasLeft && { hasLeft: true }),
      ...(this.isFounding && { isFounding: true }),
      lastPosition: { ...this.node.lastPosition() },
      members: isLeader && isSettled(config$.value) ? uniqueNodes(current.config) : null,
    };
  }

  private onView(view: RoomView): void {
    const { role, hasRival, waitingFor } = view.status;
    const { stored, machine, report } = this.node;
    this.lacksMajority = waitingFor.length > 0;
    // A node would hide its initial state while the outcome of its first command is unknown.
    if (stored.commit > 0 && !machine.replay.isPending) report.onLoaded();
    // The only voter need not wait for another leader.
    if (role === 'follower' && this.isOnlyVoter) this.input$.next({ type: 'timedOut' });
    if (hasRival) {
      this.warn(
        'another room has the same name, after a second create or a continueAlone. The rooms ' +
          'refuse each other. To change sides, call rejoin()',
      );
    }
    const refusal = this.refusalIn(view);
    if (refusal === null) return this.view$.next(view);
    // Otherwise the leader would keep a place for this ended member.
    this.setLeaving(true);
    this.onError(refusal);
  }

  private refusalIn({ othersIfOutside }: RoomView): Error | null {
    if (othersIfOutside === maxMembers) {
      return new Overloaded(`the room has ${maxMembers} members: try again when one has left`);
    }
    const online = [...this.presence.online.values()];
    if (!online.some((each) => each.isLeader && startsElsewhere(each, this.program))) return null;
    const text = "it differs from the leader's: use a constant, and send the rest as a command";
    return new ConfigError('initialState', text);
  }

  private onNetworkEvent(event: NetworkEvent): void {
    if (event.type !== 'transferFailed' || event.cause !== 'too large') return;
    this.warn("the state has more than 64 MiB, so newcomers can't get it: make it smaller");
  }

  private warn(text: string): void {
    if (this.warnings.has(text)) return;
    this.warnings.add(text);
    this.node.machine.warn(`room ${JSON.stringify(this.settings.name)}: ${text}`);
  }
}

/** The core names steps that only the operator of a cluster can take. */
function inRoomWords(error: unknown): unknown {
  if (!(error instanceof ConfigError) || error.field !== 'recovered') return error;
  const text = 'it is a copy, which may be out of date: open the room with an empty store';
  return new ConfigError('store', text);
}
