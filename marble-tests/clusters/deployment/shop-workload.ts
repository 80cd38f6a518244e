/** The servers and the operator of the shop. It also checks the turns of tasks, and outcomes. */
import { request } from 'node:http';
import net from 'node:net';
import type { Observable, ObservableInput } from 'rxjs';
import {
  catchError,
  combineLatest,
  defer,
  distinctUntilKeyChanged,
  EMPTY,
  filter,
  ignoreElements,
  merge,
  repeat,
  takeUntil,
  tap,
  timer,
} from 'rxjs';
import type { AdminRequest } from '../../../adapters/data/app/admin/route.js';
import { AppError, isUnavailable, Refused } from '../../../adapters/data/app/wire/errors.js';
import type { AppNode } from '../../../adapters/data/app/node.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { Store } from '../../../adapters/data/store/store.js';
import type { Cluster, Member, StartOptions } from './cluster.js';
import { inspect } from './page-file.js';
import { isPauseOfTask } from './paused-tasks.js';
import { Run, ShopModel } from './shop-model.js';
import type { Job, Order, Shop } from './shop-program.js';
import { anyKey, login, orderBy, shopApp, taskTimeoutMs } from './shop-program.js';
import type { Process } from './system.js';
import type { User, Workload } from './workload.js';

/** A pass then has many batches, and takes long enough to meet a fault. */
const insertMs = 6;

export class ShopWorkload implements Workload {
  readonly needsResume = true;
  writes = 0;
  readonly model: ShopModel;
  private isOpen = true;
  private readonly hold;
  private readonly processes = new Set<Process>();
  private leader: { readonly process?: Process; readonly term: number } = { term: 0 };
  /** The last attempt of a task, by its key. */
  private readonly attempts = new Map<string, Job & { readonly isRunning: () => boolean }>();

  constructor(
    private readonly cluster: Cluster,
    readonly run = new Run(),
  ) {
    const { system } = cluster;
    this.hold = cluster.hold.bind(cluster);
    const model = (this.model = new ShopModel(run, this.hold));
    const { processes } = this;
    const apply = Reflect.get(Store.prototype, 'apply');
    system.replace(Store.prototype, {
      apply(this: Store, ...args: Parameters<typeof apply>) {
        const applied = apply.call(this, ...args);
        if (processes.has(system.current) && this.loaded !== null)
          inspect(() => model.onApplied(this));
        return applied;
      },
    });
  }

  startNode(options: StartOptions): ReturnType<Workload['startNode']> {
    const { system, random, members } = this.cluster;
    const { current } = system;
    const { version } = members.find(({ process }) => process === current) as Member;
    this.processes.add(current);
    const shop = shopApp({
      version,
      migrations: this.run.migrations,
      onInsert: (order) => this.onInsert(order),
      compute: (ms) => system.compute(ms),
      send: (job, signal) => this.send(job, signal),
    });
    const node = startApp(shop, {
      ...options,
      timeoutMs: random.oneOf(400, 400, 1000, 5000),
      onError: (error, source) => current.isAlive && this.onError(error, source),
    });
    const { query } = node.as({ id: node.id });
    const visitor = crypto.randomUUID();
    this.model.visitors.set(visitor, current);
    let isSettled = false;
    const load$ = merge(
      node.status$.pipe(
        filter(({ role }) => role === 'leader'),
        distinctUntilKeyChanged('term'),
        tap(({ term }) => this.onLeader(term, version)),
      ),
      combineLatest([query.isComplete(), query.isSent()]).pipe(
        tap((values) => (isSettled = values.every(Boolean))),
      ),
      this.repeated(800, () =>
        Promise.all(Array.from({ length: random.oneOf(1, 1, 5) }, () => this.order(node))),
      ),
      this.repeated(5000, () => this.overload(node)),
      this.repeated(5000, () => this.signUp(node)),
      this.repeated(1500, () => query.visit(visitor).pipe(takeUntil(timer(random.below(4000))))),
    ).pipe(ignoreElements());
    return { node, load$, isSettled: () => Promise.resolve(isSettled) };
  }

  connect(): User {
    const load$ = merge(
      this.repeated(600, () => this.edit()),
      this.repeated(200, () => this.dismiss()),
    );
    return { load$, isSettled: () => Promise.resolve(true) };
  }

  quiesce(): void {
    this.isOpen = false;
  }

  branch(): Workload {
    return new ShopWorkload(this.cluster, this.run);
  }

  private repeated(maxPauseMs: number, work: () => ObservableInput<unknown>): Observable<never> {
    const { cluster } = this;
    return defer(() => (this.isOpen && cluster.hasClients ? work() : EMPTY)).pipe(
      catchError((error: unknown) => {
        this.hold(isExcused(error), `a request fails with ${String(error)}`);
        return EMPTY;
      }),
      repeat({ delay: () => timer(cluster.random.below(maxPauseMs)) }),
      ignoreElements(),
    );
  }

  /** More work than fits the shorter timeouts. It is rare once it has had its effect. */
  private overload(node: AppNode<Shop>): Promise<unknown> {
    const share = this.run.counts.has('notApplied under overload') ? 0.03 : 0.5;
    const length = this.run.version > 1 && this.cluster.random.chance(share) ? 40 : 0;
    return Promise.all(Array.from({ length }, () => this.order(node, 'slowOrder')));
  }

  private async order(node: AppNode<Shop>, name: 'order' | 'slowOrder' = 'order'): Promise<void> {
    const { random } = this.cluster;
    const { ledger } = this.model;
    const id = crypto.randomUUID();
    const controller = new AbortController();
    const { signal } = controller;
    if (random.chance(0.3))
      setTimeout(() => controller.abort(), random.below(random.oneOf(5, 400)));
    const named = random.chance(0.4) ? { requestId: id } : null;
    try {
      await node.as({ id: node.id }, { ...named, signal }).command[name](id);
    } catch (error) {
      if (!(error instanceof AppError) || !isExcused(error)) throw error;
      this.run.count(`${error.outcome} ${causeOf(error, signal)}`);
      if (error.outcome === 'notApplied') return ledger.onNotApplied(id);
      if (named === null) return;
      await node.as({ id: node.id }, named).command[name](id);
      this.run.count('a repetition with a request id');
    }
    this.hold(ledger.isApplied(id), `the result of ${id} is not committed`);
    this.writes += 1;
  }

  /** Uses the command through which Better Auth writes. */
  private async signUp(node: AppNode<Shop>): Promise<void> {
    const id = crypto.randomUUID();
    await login.addUser(node, { id, name: id, email: `${id}@shop.test`, ...orderBy('a login') });
    if (this.cluster.random.chance(0.8)) await login.deleteRecord(node, 'user', id);
  }

  /** Sends what `rxraft import`, `set` and `delete` send, and does not wait for the answer. */
  private edit(): Observable<never> {
    const { random } = this.cluster;
    const place = () => ({ table: 'orders', key: anyKey() });
    const set = (door: string) =>
      ({ type: 'set', ...place(), record: JSON.stringify(orderBy(door)) }) as const;
    const edits = random.oneOf<Extract<AdminRequest, { type: 'edit' }>['edits']>(
      Array.from({ length: 10 }, () => set('an import')),
      [set('an operator')],
      [
        set('an operator'),
        { type: 'delete', ...place() },
        set('forbidden if the leader has triggers'),
      ],
    );
    this.ask({ type: 'edit', edits });
    return EMPTY;
  }

  private dismiss(): Observable<never> {
    for (const name of this.run.dismissing) {
      this.run.dismissed.add(name);
      this.ask({ type: 'allowMissed', name });
    }
    return EMPTY;
  }

  private ask(body: AdminRequest): void {
    const { address, host } = this.cluster.any();
    const createConnection = () => net.connect({ host, port: Number(address.split(':')[1]) });
    const headers = { 'content-type': 'application/json' };
    request(`http://${address}/app`, { method: 'POST', headers, createConnection })
      .on('response', (response) => response.resume())
      .on('error', () => undefined)
      .end(JSON.stringify(body));
  }

  private async send(job: Job, signal: AbortSignal): Promise<void> {
    const { system, random } = this.cluster;
    const { current, now } = system;
    const ms = random.below(random.oneOf(100, 300, taskTimeoutMs));
    // A frozen leader can begin an attempt after its successor has given that attempt up.
    if (current === this.leader.process) {
      const last = this.attempts.get(job.key);
      const text = `the task ${job.number} of the key ${job.key} begins`;
      this.hold(!last?.isRunning(), `${text} while ${last?.number} runs`);
      this.hold(job.number >= (last?.number ?? 0), `${text} after ${last?.number}`);
      const isRunning = (): boolean => current.isAlive && !signal.aborted && system.now < now + ms;
      this.attempts.set(job.key, { ...job, isRunning });
    }
    await system.delay(ms);
    if ((this.model.jobs[Number(job.key)] ?? 0) > job.number)
      this.run.count('a task that is replaced while it runs');
    if (random.chance(0.1)) throw new Error('the other system is down');
  }

  /** With these doors, a throw fails only the pass or an order. */
  private onInsert({ door }: Order): void {
    const { system, random } = this.cluster;
    system.compute(insertMs);
    if (door !== 'a command' && door !== 'a migration') return;
    if (random.chance(this.run.counts.has('a throw within a pass') ? 0.005 : 0.1))
      throw new Refused('unlucky');
  }

  private onLeader(term: number, version: number): void {
    const { current: process } = this.cluster.system;
    const { pass, isPassing } = this.model;
    this.cluster.note(`${process.id} leads in term ${term}, at ${JSON.stringify(pass)}`);
    if (term > this.leader.term) this.leader = { process, term };
    this.run.onLeader(version);
    if (!isPassing || pass.hasMissed) return;
    const isOnDisk = this.cluster.members.some((each) => each.process === process && each.onDisk);
    this.run.count(`a failover within a pass to a node ${isOnDisk ? 'on disk' : 'in memory'}`);
  }

  private onError(error: unknown, source: string): void {
    const text = `${source}: ${String(error)}`;
    if (/system is down|timeoutMs/.test(text)) return;
    if (source.includes('the pass of')) this.run.count('a throw within a pass');
    if (text.includes('lacks the trigger')) this.run.count('a write that a trigger would miss');
    this.cluster.note(`onError: ${text}`);
    this.hold(isExcused(error) || isPauseOfTask(text, this.cluster), text);
  }
}

function isExcused(error: unknown): boolean {
  return (
    isUnavailable(error) ||
    /unlucky|lacks the trigger|leaders (in a row )?were lost/.test(String(error))
  );
}

function causeOf({ message }: AppError, signal: AbortSignal): string {
  if (signal.aborted) return 'after a signal';
  if (message.includes('reaches no leader')) return 'without a leader';
  return message.includes('overloaded') ? 'under overload' : 'for another cause';
}
