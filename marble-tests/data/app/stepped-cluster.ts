/** An app in virtual time that passes in steps, so that a test can await its promises. */
import { noop, VirtualTimeScheduler } from 'rxjs';
import { onTestFinished } from 'vitest';
import type { Audit } from '../../../adapters/data/app/admin/admin.js';
import { Admin } from '../../../adapters/data/app/admin/admin.js';
import type { Sessions } from '../../../adapters/data/app/live/sessions.js';
import type { Identity } from '../../../adapters/node/rpc/identity.js';
import type { ServerFrame } from '../../../adapters/data/app/wire/frames.js';
import type {
  App,
  AppError,
  ErrorContext,
  ReadOnlyDatabase,
} from '../../../adapters/data/app/index.js';
import type { LocalApp } from '../../../adapters/data/app/local.js';
import type { Runtime } from '../../../adapters/data/app/run/runtime.js';
import { callerOf } from '../../../adapters/data/app/model/users.js';
import type { AppClusterOptions } from '../../../adapters/tools/testing/app-cluster.js';
import { AppCluster } from '../../../adapters/tools/testing/app-cluster.js';
import type { SteppedTime } from '../../stepped-time.js';
import { schedulerTime } from '../../stepped-time.js';

export class SteppedCluster<A extends App> extends AppCluster<A> {
  /** What `onError` has received. */
  readonly reported: string[];
  readonly contexts: ErrorContext[];
  readonly virtual: VirtualTimeScheduler;
  readonly pass: SteppedTime['pass'];
  readonly until: SteppedTime['until'];
  readonly settle: SteppedTime['settle'];

  constructor(
    private readonly definition: A,
    options: AppClusterOptions = {},
  ) {
    const scheduler = new VirtualTimeScheduler(undefined, 0);
    const reported: string[] = [];
    const contexts: ErrorContext[] = [];
    const onError = (error: unknown, source: string, context: ErrorContext): void => {
      reported.push(`${source}: ${(error as Error).message}`);
      contexts.push(context);
    };
    super(definition, { ...options, scheduler, onError });
    this.reported = reported;
    this.contexts = contexts;
    this.virtual = scheduler;
    const error = (): Error => new Error(`it does not happen. ${reported.join('\n')}`);
    const time = schedulerTime(scheduler, 20, { error });
    this.pass = time.pass;
    this.until = time.until;
    this.settle = time.settle;
    onTestFinished(() => this.settle(this.stop()));
  }

  /** The code of the error, or `done`. */
  codeOf(promise: Promise<unknown>): Promise<string> {
    return this.settle(
      promise.then(
        () => 'done',
        (error: unknown) => (error as AppError).code,
      ),
    );
  }

  select<T>(selector: (db: ReadOnlyDatabase<A['tables']>) => T, id = 'b'): Promise<T> {
    return this.settle(this.node(id).read(selector));
  }

  /** Stops these nodes, starts them with this program, and returns the first of them. */
  async deploy<Next extends App>(app: Next, ids = this.ids): Promise<LocalApp<Next>> {
    await this.settle(Promise.all(ids.map((id) => this.node(id).stop())));
    return ids.map((id) => this.start(id, app))[0] as LocalApp<Next>;
  }

  /** Ends a node after the current turn. With `writeMs`, it loses the writes of that turn. */
  crash(id: string): void {
    this.virtual.schedule(() => this.sessions.get(id)?.node.stop$.next('halt'));
  }

  /** Sends a frame of a page to node b. `texts` gets the answer. */
  send(user: string, requestId: string, name: string, input?: unknown) {
    const texts: string[] = [];
    const opened = this.sessions.get('b')?.open(callerOf(this.definition, user, false), {
      isBusy: false,
      send: (frames) => void texts.push(...frames),
      close: () => undefined,
    });
    opened?.session.receive({ id: 1, type: 'command', name, input, requestId });
    return { texts, close: () => opened?.close() };
  }

  /** Sends a frame of a page, and returns its value or the code of its error. */
  async request(user: string, requestId: string, name: string, input?: unknown): Promise<unknown> {
    const { texts, close } = this.send(user, requestId, name, input);
    await this.until(() => texts.length > 0);
    close();
    const frame = JSON.parse(texts[0] ?? '') as Exclude<ServerFrame, { type: 'pong' }>;
    return frame.type === 'error' ? frame.error.code : frame.value;
  }

  /** Stands for code that computes: the time passes, and all due work waits. */
  block(ms: number): void {
    const { virtual } = this;
    virtual.frame += ms;
    virtual.maxFrames = Math.max(virtual.maxFrames, virtual.frame);
    for (const action of virtual.actions) action.delay = Math.max(action.delay, virtual.frame);
  }

  get leading(): string {
    const all = [...this.sessions.values()].map(({ node }) => node.status());
    return all.sort((a, b) => b.term - a.term).find(({ role }) => role === 'leader')?.id ?? '';
  }

  runtimeOf(id: string) {
    return this.sessions.get(id)?.runtime as Runtime;
  }

  /** An operator at node b. */
  adminOfB(role: Identity['role'] = 'admin', audit: Audit = noop): Admin {
    const who = { name: 'ann', role, prefixes: [], address: '' };
    return new Admin(this.sessions.get('b') as Sessions, audit, who);
  }

  get statusOfB() {
    return this.sessions.get('b')?.node.options.machine.status();
  }

  get storeOfB() {
    return this.sessions.get('b')?.runtime.state;
  }
}

export const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);
