/** An app on nodes in memory, with pages, for its tests. */
import type { Observable, SchedulerLike } from 'rxjs';
import { asyncScheduler, filter, observeOn } from 'rxjs';
import type { NodeId } from '../../../lib/index.js';
import type {
  Api,
  AppClient,
  AppState,
  Caller,
  CallOptions,
  ClientFrame,
  LocalApp,
  PageCalls,
  RuntimeOptions,
  Sessions,
  Socket,
  SocketEvents,
  Target,
  UserOf,
} from '../../data/app/internal.js';
import {
  apiOf,
  assembleApp,
  callerOf,
  Client,
  closeCodes,
  nextDue,
  runtimeOf,
  targetOf,
} from '../../data/app/internal.js';
import type { App } from '../../data/app/index.js';
import {
  diagramWarnings,
  extendDiagramTo,
  inBackground,
  isInDiagram,
  wallClockOf,
} from '../../clock/internal.js';
import type { Member, MemoryClusterOptions } from './memory-cluster.js';
import { MemoryCluster } from './memory-cluster.js';
import { TimeOfDay } from './time-of-day.js';

export interface AppClusterOptions extends MemoryClusterOptions, RuntimeOptions {
  /** Default: no limit. */
  readonly maxStateBytes?: number;
  /** The time of day on the nodes. Default: the time of the scheduler. */
  readonly now?: () => number;
}

const commandTimeoutMs = 30_000;

/** Like `ReplicaCluster`. Timers, tasks and `now` have the time of its scheduler. */
export class AppCluster<A extends App> extends MemoryCluster<LocalApp<A> & Member> {
  protected readonly sessions: Map<NodeId, Sessions> = new Map();
  private readonly clients = new Set<Client>();
  private readonly time: SchedulerLike;
  private readonly timeOfDay: TimeOfDay;

  constructor(
    private readonly app: A,
    private readonly options: AppClusterOptions = {},
  ) {
    super(options);
    this.time = options.scheduler ?? asyncScheduler;
    this.timeOfDay = new TimeOfDay(options);
    for (const id of this.ids) this.start(id);
  }

  /** Starts a node again, after its `stop()`. `app`: another version of the app. */
  start<Version extends App = A>(id: NodeId, app?: Version): LocalApp<Version> {
    const { options } = this;
    const { maxStateBytes = Infinity } = options;
    const { now, scheduler } = this.timeOfDay;
    const settings = { maxStateBytes, warn: console.warn, now, commitsEach: this.commitsEach };
    const runtime = runtimeOf(app ?? this.app, options, settings);
    const { sessions, local: plain } = assembleApp(runtime, (machine) =>
      this.startNode(id, { ...options, scheduler }, machine),
    );
    const local: unknown = awaitingTimers(plain, runtime.state);
    this.sessions.set(id, sessions);
    this.nodes.set(id, { ...(local as LocalApp<A>), requests: sessions.node });
    return local as LocalApp<Version>;
  }

  /** The page of a user, as `connect` makes it. It tries these nodes in turn. Default: all. */
  readonly connect = (user: UserOf<A>, ids: readonly NodeId[] = this.ids): AppClient<A> => {
    const caller = callerOf(this.app, user, false);
    ids.forEach(this.node);
    const scheduler = inBackground(this.time, commandTimeoutMs);
    const client = new Client({
      dial: (attempt, events) =>
        this.dial(ids[attempt % ids.length] ?? '', caller, events, scheduler),
      scheduler,
      now: wallClockOf(this.time),
      random: () => 1,
      timeoutMs: commandTimeoutMs,
    });
    this.clients.add(client);
    const extended = (source$: Observable<unknown>): Observable<unknown> =>
      source$.pipe(extendDiagramTo(() => this.nextTimer(), this.time));
    const calls: PageCalls = {
      screen: client.screen,
      command: (...call) => client.command(...call),
      query: (...call) => extended(client.query(...call)),
      watch: (...call) => extended(client.watch(...call)),
    };
    return {
      ...apiOf<A, true>(calls),
      status$: client.status$.asObservable(),
      close: () => client.close(),
    };
  };

  /**
   * Moves the time of day on, and runs each timer, task and cron at its time on the way. It skips
   * the heartbeats in between, so a week takes seconds. Rejects if the nodes have no leader.
   */
  readonly advance = (ms: number): Promise<void> =>
    this.timeOfDay.advance(ms, () => {
      const running = [...this.sessions].filter(([, { node }]) => node.tracker.phase !== 'ended');
      const cut = running.filter(([id]) => this.cut$.value.includes(id));
      const rest = running.filter((each) => !cut.includes(each));
      const [id, sessions] = (cut.length > rest.length ? cut : rest)[0] ?? [];
      if (id === undefined || !sessions) throw new Error('advance needs nodes that run');
      return {
        calls: (targetOf(this.node(id).command) as Target).calls,
        state: sessions.runtime.state,
      };
    });

  /** Also closes the pages. */
  override stop(): Promise<void> {
    for (const client of this.clients) client.close();
    return super.stop();
  }

  /** See `Runtime`. */
  protected get commitsEach(): boolean {
    return false;
  }

  /** A node that is cut off has old timers. */
  protected nextTimer(): number {
    const [newest] = [...this.sessions.values()].sort(
      (a, b) => b.node.appliedIndex - a.node.appliedIndex,
    );
    return newest === undefined ? Infinity : nextTimer(newest.runtime.state);
  }

  private dial(id: NodeId, caller: Caller, events: SocketEvents, scheduler: SchedulerLike): Socket {
    const later = (work: () => void): void => void scheduler.schedule(work);
    let close = (): void => undefined;
    const end = (code: number, reason: string): void => {
      close();
      later(() => events.onClose(code, reason));
    };
    const sessions = this.sessions.get(id);
    const opened = sessions?.open(caller, {
      isBusy: false,
      send: (frames) => later(() => frames.forEach((text) => events.onText(text))),
      close: end,
    });
    // A node closes its pages after a promise, which does not settle in a diagram.
    const stopping = sessions?.node.stop$
      .pipe(filter(isInDiagram), observeOn(scheduler))
      .subscribe(() => end(closeCodes.tryAgain, 'this node has stopped'));
    close = () => {
      stopping?.unsubscribe();
      opened?.close();
    };
    later(() => events.onOpen());
    return {
      send: (text) => later(() => opened?.session.receive(JSON.parse(text) as ClientFrame)),
      close,
    };
  }
}

function nextTimer(state: AppState): number {
  // A task that waits for a promise would be retried for hours of virtual time.
  const nextTask = (): number => (diagramWarnings()?.size ? Infinity : nextDue(state, 'task'));
  return state.tryRead(() => Math.min(nextDue(state, 'command'), nextTask())) ?? Infinity;
}

/** While a query or `changes$` is subscribed, a diagram waits for the timers of the app. */
function awaitingTimers(local: LocalApp<App>, state: AppState): LocalApp<App> {
  const extended = <T>(source$: Observable<T>): Observable<T> =>
    source$.pipe(extendDiagramTo(() => nextTimer(state), local.scheduler));
  const withQueries = <T extends Api<App, boolean>>(api: T): T => {
    const { calls } = targetOf(api.query) as Target;
    return { ...api, ...apiOf({ ...calls, query: (...call) => extended(calls.query(...call)) }) };
  };
  return {
    ...withQueries(local),
    as: (user: unknown, options?: CallOptions) => withQueries(local.as(user, options)),
    changes$: (table) => extended(local.changes$(table)),
  };
}
