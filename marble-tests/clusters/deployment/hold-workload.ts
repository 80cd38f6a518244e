/** Servers that take orders, and an operator who holds, cancels and resumes at random. */
import { request } from 'node:http';
import net from 'node:net';
import { defer, EMPTY, firstValueFrom, ignoreElements, repeat, timer } from 'rxjs';
import type { AdminRequest, AdminResults } from '../../../adapters/data/app/admin/route.js';
import { leaderWasLost } from '../../../adapters/data/app/leader/background/timer-queue.js';
import type { AppNode } from '../../../adapters/data/app/node.js';
import { startApp } from '../../../adapters/data/app/node.js';
import type { ErrorFields } from '../../../adapters/data/app/wire/errors.js';
import { codes, isUnavailable } from '../../../adapters/data/app/wire/errors.js';
import { Store } from '../../../adapters/data/store/store.js';
import type { Cluster, StartOptions } from './cluster.js';
import { currentTerm, HoldModel } from './hold-model.js';
import type { HeldApp } from './hold-program.js';
import { cancelledNames, heldApp, taskTimeoutMs } from './hold-program.js';
import { inspect } from './page-file.js';
import type { Process } from './system.js';
import type { User, Workload } from './workload.js';

type Request = Extract<AdminRequest, { type: 'hold' | 'resume' | 'cancelAll' }>;
type Lane = NonNullable<Request['lane']>;

interface Reply {
  readonly result?: unknown;
  readonly error?: ErrorFields;
}

const declined = 'the first attempt is declined';

/** What outlasts a restore. */
class Run {
  /** The number of the last order that was sent. */
  orders = 0;
  /** The tasks that have ended. */
  readonly ended = new Set<string>();
  /** For each name, the last order whose job may be cancelled. */
  readonly cancellable = new Map<string, number>();
  /** The situations that have occurred. */
  readonly seen = new Set<string>();
}

export class HoldWorkload implements Workload {
  readonly needsResume = false;
  readonly model: HoldModel;
  private isOpen = true;
  /** From the answer to a hold until the operator sends a resume. */
  private isHeld = false;
  /** At the last resume. Null before it. */
  private lastFirings: number | null = null;
  private readonly acknowledged: number[] = [];
  private readonly cancelled = new Set<string>();
  /** How many attempts of each task a hold has aborted. */
  private readonly aborted = new Map<string, number>();
  private readonly processes = new Set<Process>();

  constructor(
    private readonly cluster: Cluster,
    readonly run = new Run(),
  ) {
    const { system } = cluster;
    const model = (this.model = new HoldModel(cluster));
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

  get writes(): number {
    return this.acknowledged.length;
  }

  startNode(options: StartOptions): ReturnType<Workload['startNode']> {
    const { cluster } = this;
    const { current } = cluster.system;
    this.processes.add(current);
    const app = heldApp({
      onTimer: (job) => this.onBegin(job),
      onTask: (job, attempt, signal) => this.runTask(job, attempt, signal),
    });
    const node = startApp(app, {
      ...options,
      onError: (error, source) => current.isAlive && this.onError(`${source}: ${String(error)}`),
    });
    const load$ = defer(() => (this.isOpen && cluster.hasClients ? this.order(node) : EMPTY)).pipe(
      repeat({ delay: () => timer(cluster.random.below(800)) }),
      ignoreElements(),
    );
    return { node, load$, isSettled: () => this.isSettled(node) };
  }

  connect(): User {
    const load$ = defer(() => this.operate()).pipe(ignoreElements());
    return { load$, isSettled: () => Promise.resolve(true) };
  }

  quiesce(): void {
    const { system } = this.cluster;
    const { clockOffsetMs, now: begin } = system;
    this.isOpen = false;
    // The clocks jump every 5 s, for tasks that were postponed after lost leaders.
    system.clockOffsetMs = (process) =>
      clockOffsetMs(process) + 600_000 * Math.floor((system.now - begin) / 5000);
  }

  branch(): Workload {
    return new HoldWorkload(this.cluster, this.run);
  }

  private async order(node: AppNode<HeldApp>): Promise<void> {
    const order = (this.run.orders += 1);
    try {
      await node.command.order(order);
      this.acknowledged.push(order);
    } catch (error) {
      if (!isUnavailable(error)) this.onError(`an order: ${String(error)}`);
    }
  }

  private async isSettled(node: AppNode<HeldApp>): Promise<boolean> {
    const { ended, cancellable } = this.run;
    const owed = (await firstValueFrom(node.query.jobs())).filter((job) => {
      const [name = '', order] = job.split('/');
      return !ended.has(job) && Number(order) > (cancellable.get(name) ?? 0);
    });
    this.cluster.note(`${node.id} waits for ${owed.slice(0, 10).join(', ')}`);
    return owed.length === 0 && this.model.firings > (this.lastFirings ?? Infinity);
  }

  private async operate(): Promise<void> {
    const { system, random } = this.cluster;
    const lane = { requestId: crypto.randomUUID(), sequence: 0 };
    const ask = <R extends Request>(body: R) =>
      this.ask(body, { ...lane, sequence: (lane.sequence += 1) });
    const pause = () => system.delay(random.below(random.oneOf(5, 500, 3000)));
    do {
      await pause();
      await ask({ type: 'hold' });
      this.isHeld = true;
      const { term } = this.model;
      await pause();
      if (random.chance(0.3)) await this.cancelAll(ask);
      if ((this.cluster.leader?.status?.term ?? 0) > term) this.run.seen.add('a held failover');
      this.isHeld = false;
      await ask({ type: 'resume' });
    } while (this.isOpen);
    this.lastFirings = this.model.firings;
  }

  private async cancelAll(
    ask: (body: Request & { type: 'cancelAll' }) => Promise<AdminResults['cancelAll']>,
  ): Promise<void> {
    const { run } = this;
    const name = this.cluster.random.oneOf(...cancelledNames);
    const jobs = this.acknowledged.map((order) => `${name}/${order}`);
    run.cancellable.set(name, Infinity);
    let after: string | undefined;
    do {
      const { count, next } = await ask({ type: 'cancelAll', name, after });
      if (count > 0) run.seen.add(`a cancelled ${name}`);
      after = next;
    } while (after !== undefined);
    run.cancellable.set(name, run.orders);
    for (const job of jobs) this.cancelled.add(job);
  }

  /** Repeats the request on any node until it has a result, as the command line does. */
  private async ask<R extends Request>(body: R, lane: Lane): Promise<AdminResults[R['type']]> {
    const { cluster } = this;
    cluster.note(`the operator sends ${JSON.stringify(body)}`);
    for (;;) {
      const { result, error } = await this.post({ ...body, lane });
      cluster.note(`the operator gets ${JSON.stringify(result ?? error ?? 'no answer')}`);
      if (result !== undefined) return result as AdminResults[R['type']];
      if (error && error.code !== codes.unavailable) this.onError(`${body.type}: ${error.message}`);
      await cluster.system.delay(100);
    }
  }

  /** Leaves a slow request on its node, where it may arrive after later ones. */
  private post(body: Request): Promise<Reply> {
    const { address, host } = this.cluster.any();
    const createConnection = () => net.connect({ host, port: Number(address.split(':')[1]) });
    const headers = { 'content-type': 'application/json' };
    return new Promise((resolve) => {
      setTimeout(() => resolve({}), 1500);
      request(`http://${address}/app`, { method: 'POST', headers, createConnection })
        .on('response', (response) => {
          let text = '';
          response.on('data', (part) => (text += String(part)));
          response.on('end', () => resolve(JSON.parse(text) as Reply));
        })
        .on('error', () => resolve({}))
        .end(JSON.stringify(body));
    });
  }

  private onBegin(job: string): void {
    const { cluster } = this;
    // A leader that is frozen or cut off learns of neither its successor nor the hold.
    if (currentTerm(cluster) < this.model.term) return;
    cluster.hold(!this.isHeld, `${job} begins during a hold`);
    cluster.hold(!this.cancelled.has(job), `${job} begins after it was cancelled`);
  }

  private async runTask(job: string, attempt: number, signal: AbortSignal): Promise<void> {
    const { system, random } = this.cluster;
    const { current } = system;
    const aborted = this.aborted.get(job) ?? 0;
    const onAbort = (): void => {
      if (this.model.holder === current) this.aborted.set(job, aborted + 1);
    };
    this.onBegin(job);
    signal.addEventListener('abort', onAbort);
    await system.delay(random.below(random.oneOf(100, taskTimeoutMs / 2)));
    signal.removeEventListener('abort', onAbort);
    if (signal.aborted) return;
    this.run.ended.add(job);
    if (aborted > 0) this.run.seen.add(`a repeated ${job.replace(/\/.*/, '')}`);
    if (job.startsWith('mail/') && attempt - aborted === 1) throw new Error(declined);
  }

  private onError(text: string): void {
    const { cluster } = this;
    if (text.endsWith(declined)) {
      return cluster.hold(!text.includes('last attempt'), `a hold has cost an attempt: ${text}`);
    }
    cluster.note(`onError: ${text}`);
    const isLost = text.endsWith(leaderWasLost) || /leaders (in a row )?were lost/.test(text);
    cluster.hold(isLost, text);
  }
}
