/** `startApp` with `attach`, and pages with `connect`. All that they see must fit the model. */
import { createServer } from 'node:http';
import { isDeepStrictEqual } from 'node:util';
import type { Observable } from 'rxjs';
import {
  defer,
  EMPTY,
  ignoreElements,
  merge,
  pairwise,
  repeat,
  retry,
  tap,
  throwError,
  timer,
} from 'rxjs';
import type { WebSocket } from 'ws';
import type { Api } from '../../../adapters/data/app/client/connect.js';
import { connect } from '../../../adapters/data/app/client/connect.js';
import { Store } from '../../../adapters/data/store/store.js';
import { AppState } from '../../../adapters/data/app/data/app-state.js';
import { AppError, codes, isUnavailable, Refused } from '../../../adapters/data/app/wire/errors.js';
import { readOnce } from '../../../adapters/data/app/data/read.js';
import type { AppNode } from '../../../adapters/data/app/node.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { callIds } from './app-ledger.js';
import { Model, viewOf } from './app-model.js';
import type { Behavior, Receipt, Seats, Tables } from './app-program.js';
import { seatsApp } from './app-program.js';
import { accounts, Board } from './board-workload.js';
import type { Cluster, StartOptions } from './cluster.js';
import { inspect } from './page-file.js';
import { isPauseOfTask } from './paused-tasks.js';
import type { Process } from './system.js';
import { tappedSocket } from './tapped-socket.js';
import type { User, Workload } from './workload.js';

const queries = ['progress', 'mine', 'front', 'first'] as const;
const pagePort = 80;
const hostOf = (address: string): string => address.replace(/:.*/, '');
const accountOf = (id: string) => accounts.find((each) => each.id === id) ?? { id };

/** No fault lasts this long, so a page with this timeout gets each answer. */
const patienceMs = 300_000;

/** A page, or the program of a node. */
export interface Caller {
  readonly api: Api<Seats>;
  readonly process: Process;
  readonly nextId: () => string;
  readonly isPatient: boolean;
}

export class AppWorkload implements Workload {
  readonly needsResume = true;
  writes = 0;
  /** Commands that their callers gave up, with the outcome `unknown`. */
  givenUp = 0;
  /** The pages that are not live. */
  readonly offline = new Set<Caller>();
  /** False: other faults may take two leaders while sound code is announced. */
  hasOnlyBadCode = false;
  authenticateMs = 0;
  /** Whether this attempt of a mail kills its process. */
  crashesIn: (ticket: string) => boolean = () => false;
  /** Of the nodes that start from now on. */
  migrations: Readonly<Record<string, Behavior>> = {};
  /** The pages with a long timeout. */
  pages: readonly Caller[] = [];
  /** The page with a short timeout, and the host that each user has dialed last. */
  hastyPage: Caller | undefined;
  readonly hosts = new Map<string, string>();
  /** The terms that had a leader. */
  readonly terms = new Set<number>();
  /** The id of each run of slow, looping or crashing code. */
  readonly runs: string[] = [];
  /** What `onError` and `onWarning` got. */
  readonly errors: string[] = [];
  readonly warnings: string[] = [];
  readonly model;
  readonly board: Board;
  private isOpen = true;
  private readonly hold;
  private readonly processes = new Set<Process>();
  /** The checks that wait for the first transaction, which shows what a backup had. */
  private early: (() => void)[] | null = [];

  /** `mails`: by their tickets. `inherited`: a state that the backup must have. */
  constructor(
    private readonly cluster: Cluster,
    private readonly mails = new Map<string, { readonly key: string; isSent: boolean }>(),
    inherited?: Model['newest'],
  ) {
    const { system } = cluster;
    const hold = (this.hold = cluster.hold.bind(cluster));
    const model = (this.model = new Model(hold));
    this.board = new Board(cluster, this.check.bind(this), this.isExcused.bind(this));
    const show = (state: AppState, revision: number): void => {
      if (revision === 0 && this.early === null) return;
      readOnce(state, (db: Tables) => {
        model.onApplied(db, revision);
        // A load hides the state from the app, and derives the indexes after its last entry.
        const isShown = Reflect.get(state.store, 'isLoading') !== true;
        if ('byTicket' in db.journal && isShown && state.indexes.filling.size === 0)
          model.checkIndex(db, revision);
        this.board.model.onApplied(db, revision);
      });
      for (const check of this.early ?? []) check();
      this.early = null;
    };
    const { processes } = this;
    const apply = Reflect.get(Store.prototype, 'apply');
    system.replace(Store.prototype, {
      apply(this: Store, ...args: Parameters<typeof apply>) {
        if (!processes.has(system.current)) return apply.call(this, ...args);
        const state = stateAround(this);
        inspect(() => show(state, 0));
        const applied = apply.call(this, ...args);
        if (this.loaded !== null) inspect(() => show(state, this.revision));
        return applied;
      },
    });
    this.check(() => {
      const kept = model.states[inherited?.place ?? 0];
      hold(isDeepStrictEqual(kept?.entry, inherited?.entry), 'the backup lacks a command');
    });
  }

  startNode(options: StartOptions): ReturnType<Workload['startNode']> {
    const { system, random, members } = this.cluster;
    const { current } = system;
    const { sendMail, behave, migrations } = this;
    const isNew = members.some(({ process, version }) => process === current && version > 1);
    this.processes.add(current);
    const compute = system.compute.bind(system);
    const node = startApp(seatsApp({ sendMail, behave, compute, migrations, isNew }), {
      ...options,
      ...(random.chance(0.3) && { timeoutMs: random.between(300, 1500) }),
      onError: (error, source) => current.isAlive && this.onError(`${source}: ${String(error)}`),
      onWarning: (text) => {
        this.warnings.push(text);
        options.onWarning?.(text);
      },
    });
    const server = createServer();
    server.listen(pagePort, hostOf(node.address), () => undefined);
    node.attach(server, {
      authenticate: ({ url = '' }) =>
        system.delay(this.authenticateMs).then(() => accountOf(url.replace(/.*\?/, ''))),
    });
    const user = this.userOf(
      this.callerOf(node.as({ id: node.id }), node.id, false),
      node.id,
      false,
    );
    return { ...user, node, load$: merge(user.load$, this.watch(node)) };
  }

  /** Two of the pages have the same user. The last one gives its commands up early. */
  connect(addresses: readonly string[]): User {
    this.pages = [];
    this.offline.clear();
    const urlsOf = (user: string, first = 0): string[] =>
      [...addresses.slice(first), ...addresses.slice(0, first)].map(
        (address) => `ws://${hostOf(address)}:${pagePort}/live?${user}`,
      );
    const pages = ['ann', 'ann', 'bob'].map((user, first) => {
      const urls = urlsOf(user, first);
      const isPatient = first < 2;
      const timeoutMs = isPatient ? patienceMs : this.cluster.random.oneOf(30, 200, 800);
      const api = connect<Seats>(urls, { timeoutMs, webSocket: this.checkingSocket(user) });
      const caller = this.callerOf(api, user, isPatient);
      if (isPatient) this.pages = [...this.pages, caller];
      else this.hastyPage = caller;
      api.status$.subscribe((status) => {
        if (status.type === 'live') this.offline.delete(caller);
        else this.offline.add(caller);
        this.cluster.note(`page ${first} ${JSON.stringify(status)}`);
      });
      return this.userOf(caller, user, true);
    });
    pages.push(this.board.connect(urlsOf));
    return {
      load$: merge(...pages.map(({ load$ }) => load$)),
      isSettled: async () =>
        (await Promise.all(pages.map((page) => page.isSettled()))).every(Boolean),
    };
  }

  quiesce(): void {
    const { system } = this.cluster;
    const { clockOffsetMs, now: begin } = system;
    this.isOpen = this.board.isOpen = false;
    // The clocks of the nodes jump every 5 s, for timers that were postponed after lost leaders.
    system.clockOffsetMs = (process) =>
      clockOffsetMs(process) +
      (this.processes.has(process) ? 600_000 * Math.floor((system.now - begin) / 5000) : 0);
  }

  branch(): Workload {
    return new AppWorkload(this.cluster, this.mails, this.model.newest);
  }

  /** Sends a command at once, and checks its outcome against the journal. */
  async send(
    caller: Caller,
    command: (id: string) => Promise<Receipt>,
  ): Promise<Receipt | AppError> {
    const { model, hold } = this;
    const id = caller.nextId();
    try {
      const receipt = await command(id);
      const entry = model.states[receipt.place]?.entry;
      const isCommitted = entry?.id === id && entry.ticket === receipt.ticket;
      hold(isCommitted, `the result of ${id} is not committed`);
      this.writes += 1;
      return receipt;
    } catch (error) {
      if (!(error instanceof AppError)) throw error;
      if (error.outcome === 'unknown') this.givenUp += 1;
      else model.ledger.onNotApplied(id);
      return error;
    }
  }

  /** Whether sound code may fail with this message. */
  isExcused(message: string): boolean {
    if (this.hasOnlyBadCode) return false;
    return message.includes('leaders were lost') || isPauseOfTask(message, this.cluster);
  }

  private callerOf(api: Api<Seats>, user: string, isPatient: boolean): Caller {
    return { api, isPatient, process: this.cluster.system.current, nextId: callIds(user) };
  }

  private onError(text: string): void {
    if (/mail is down|timeoutMs/.test(text)) return;
    this.errors.push(text);
    this.cluster.note(`onError: ${text}`);
    this.hold(/looping|crashing/.test(text) || this.isExcused(text), text);
  }

  private watch(node: AppNode<Seats>): Observable<never> {
    const terms$ = node.status$.pipe(
      tap(({ role, term }) => {
        if (role !== 'leader' || this.terms.has(term)) return;
        this.terms.add(term);
        this.cluster.note(`${node.id} leads in term ${term}`);
      }),
    );
    const changes$ = node.changes$('journal').pipe(
      pairwise(),
      tap(([{ key: last }, { key }]) =>
        this.hold(Number(key) === Number(last) + 1, `changes$ emits ${key} after ${last}`),
      ),
      retry({
        delay: (error: unknown) => (isUnavailable(error) ? timer(10) : throwError(() => error)),
      }),
    );
    return merge(terms$, changes$).pipe(ignoreElements());
  }

  /** After a crash, the rest of the event still runs, but reaches neither disk nor network. */
  private readonly behave = (id: string, behavior: Behavior): void => {
    const { cluster } = this;
    const { system, random } = cluster;
    const member = cluster.members.find(({ process }) => process === system.current);
    if (member?.process.isAlive !== true) return;
    this.runs.push(id);
    cluster.note(`${member.id} runs ${id}: ${behavior}`);
    if (behavior !== 'crash') return system.compute(behavior);
    cluster.end(member, 'kill');
    const crashed = member.process;
    system.after(system.operator, random.between(100, 2000), () => {
      if (member.process === crashed) cluster.start(member);
    });
  };

  private check(check: () => void): void {
    if (this.early === null) check();
    else this.early.push(check);
  }

  get hasSentMails(): boolean {
    return [...this.model.mails].every((ticket) => this.mails.get(ticket)?.isSent);
  }

  private readonly sendMail = async (ticket: string, key: string): Promise<void> => {
    const { random, system } = this.cluster;
    const mail = this.mails.get(ticket) ?? { key, isSent: false };
    this.mails.set(ticket, mail);
    this.hold(this.model.mails.has(ticket), `a task runs for ${ticket}, which is not committed`);
    this.hold(mail.key === key, `the task for ${ticket} has a second idempotency key`);
    if (this.crashesIn(ticket)) this.behave(ticket, 'crash');
    await system.delay(random.below(200));
    if (random.chance(0.2)) throw new Error('mail is down');
    mail.isSent = true;
  };

  private userOf(caller: Caller, user: string, isPage: boolean): User {
    const { model, hold } = this;
    const { random } = this.cluster;
    const view: Record<string, unknown> = {};
    let shown = model.newest.place;
    const onValue = (name: string, value: unknown): void => {
      view[name] = value;
      if (typeof value !== 'number') return;
      hold(value >= shown, `a query of ${user} goes back from ${shown} to ${value}`);
      shown = value;
    };
    const values = queries.map((name) =>
      (caller.api.query[name]() as Observable<unknown>).pipe(tap((value) => onValue(name, value))),
    );
    const call = async (): Promise<void> => {
      const place = await this.call(caller);
      // A node that is behind gives its own program a result without the queries.
      hold(!isPage || shown >= place, `the queries of ${user} lack its finished command`);
    };
    const burst = () => Promise.all(Array.from({ length: random.oneOf(1, 1, 1, 2, 6) }, call));
    const calls$ = defer(() => (this.isOpen && this.cluster.hasClients ? burst() : EMPTY)).pipe(
      repeat({ delay: () => timer(random.below(random.oneOf(5, isPage ? 1600 : 3200))) }),
    );
    return {
      load$: merge(...values, calls$, isPage ? calls$ : EMPTY).pipe(ignoreElements()),
      isSettled: () =>
        Promise.resolve(
          model.newest.seats.length === 0 &&
            this.hasSentMails &&
            isDeepStrictEqual(view, viewOf(model.newest, user)),
        ),
    };
  }

  /** Resolves with the place of the command in the journal, or 0. */
  private async call(caller: Caller): Promise<number> {
    const { model, hold } = this;
    const { random } = this.cluster;
    const [seat, afterMs, begin] = [`${random.below(10)}`, random.below(1500), model.newest.place];
    const command = caller.api.command[random.chance(0.8) ? 'hold' : 'free'];
    const outcome = await this.send(caller, (id) => command({ id, seat, afterMs }));
    if (!(outcome instanceof AppError)) return outcome.place;
    const { code, message } = outcome;
    if (outcome instanceof Refused) {
      const held = model.states.slice(begin).flatMap(({ seats }) => seats);
      const isExplained = held.some((each) => each.seat === seat && each.ticket === code);
      hold(isExplained, `no committed state during a call explains its refusal ${code}`);
    } else {
      const isExpected = code === codes.unavailable ? !caller.isPatient : this.isExcused(message);
      hold(isExpected, `a sound command of ${caller.process.id} fails with ${code}: ${message}`);
    }
    return 0;
  }

  /** After each step, all queries of a page must have the values of its revision. */
  private checkingSocket(user: string): new (url: string) => WebSocket {
    let newest = 0;
    const onStep = (values: Record<string, unknown>, revision: number): void => {
      this.hold(revision >= newest, `${user} gets revision ${revision} after ${newest}`);
      newest = revision;
      this.check(() => {
        const view = viewOf(this.model.at(revision), user);
        const [got, wanted] = [{ ...view, ...values }, view].map((each) => JSON.stringify(each));
        this.hold(got === wanted, `${user} sees ${got} at revision ${revision}, not ${wanted}`);
      });
    };
    return tappedSocket((url) => {
      this.hosts.set(user, new URL(url).hostname);
      const names = new Map<unknown, string>();
      const values: Record<string, unknown> = {};
      return {
        onSent: (frame) => frame.type === 'subscribe' && names.set(frame.id, frame.name),
        onStep: (frames) => {
          const revisions = new Set<number>();
          for (const frame of frames) {
            const name = names.get(frame.id) ?? '';
            if (frame.type !== 'next' || name === 'files') continue;
            values[name] = frame.value;
            revisions.add(frame.revision);
          }
          for (const revision of revisions) onStep({ ...values }, revision);
        },
      };
    });
  }
}

/** A node does not show its `AppState`. This one has the same store and indexes. */
function stateAround(store: Store): AppState {
  const indexes = Reflect.get(store, 'derivation') as object;
  const tables: unknown = Reflect.get(indexes, 'tables');
  return Object.setPrototypeOf(
    { store, indexes, tables, now: store.now },
    AppState.prototype,
  ) as AppState;
}
