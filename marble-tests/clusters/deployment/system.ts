/**
 * Simulated processes in the virtual time of the simulator. During a run, the timers, clocks and
 * random numbers of Node are replaced, so that the product runs unchanged.
 */
import nodeCrypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { Script } from 'node:vm';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { Digest } from '../../../adapters/tools/testing/simulation/history.js';
import { VirtualTime } from '../../../adapters/tools/testing/simulation/node-time.js';
import { Folder } from './disk.js';

const epochMs = Date.UTC(2026);
/** After a stall, Node runs the timers that are due, then input and output, then immediates. */
const phaseMs = { timers: 0, input: 0.001, immediates: 0.002 };
type Phase = keyof typeof phaseMs;

export const realTurn = timers.setImmediate;

export class Process {
  /** False: none of its code runs again. */
  isAlive = true;
  /** The events that wait while it is frozen. */
  backlog: (() => void)[] | null = null;
  /** Time stands still while it has no event to wait for, because `import()` takes real time. */
  loadsModules = false;
  pendingEvents = 0;
  /** Its code computes until this time, and its events wait. */
  busyUntil = 0;

  constructor(
    readonly id: string,
    readonly machine: string,
    readonly folder: Folder,
  ) {}
}

export class System {
  readonly time = new VirtualTime();
  readonly random: Random;
  /** Of the times of all events. */
  readonly digest = new Digest();
  /** Runs the clients, and injects the faults. */
  readonly operator = new Process('operator', 'operator', new Folder());
  /** The process whose event is running. */
  current = this.operator;
  /** The error of the time of day. */
  clockOffsetMs: (process: Process) => number = () => 0;
  private readonly undo: (() => void)[] = [];

  constructor(seed: number) {
    const random = (this.random = Random.of(seed, 1));
    const clear = (timer?: { readonly cancel?: () => void }) => timer?.cancel?.();
    this.replace(globalThis, {
      setTimeout: (work: () => void, ms = 0) => this.timer(work, Math.max(ms, 1), false),
      setInterval: (work: () => void, ms = 0) => this.timer(work, Math.max(ms, 1), true),
      setImmediate: (work: () => void) => this.timer(work, 0.01, false, 'immediates'),
      clearTimeout: clear,
      clearInterval: clear,
      clearImmediate: clear,
    });
    this.replace(timers, {
      setTimeout: (ms: number) => this.delay(ms),
      setImmediate: () => this.delay(0),
    });
    this.replace(performance, { now: () => this.now });
    this.replace(Date, {
      now: () => epochMs + Math.floor(this.now + this.clockOffsetMs(this.current)),
    });
    const construct = (real: DateConstructor, values: unknown[]): Date =>
      Reflect.construct(real, values.length > 0 ? values : [Date.now()]) as Date;
    this.replace(globalThis, { Date: new Proxy(Date, { construct }) });
    this.replace(Math, { random: () => random.next() });
    const getRandomValues = <T extends Uint8Array | Uint32Array>(values: T): T => {
      values.set(values.map(() => random.below(2 ** 32)));
      return values;
    };
    const randomBytes = (size: number): Buffer => getRandomValues(Buffer.alloc(size));
    const randomUUID = (): string =>
      [4, 2, 2, 2, 6].map((size) => randomBytes(size).toString('hex')).join('-');
    const randomInt = (first: number, end?: number): number =>
      end === undefined ? random.below(first) : random.between(first, end - 1);
    this.replace(crypto, { getRandomValues, randomUUID });
    this.replace(nodeCrypto, { randomBytes, randomUUID, randomInt });
    // The timeout of a script is in real time, so it would depend on the load of the machine.
    const runInContext = Reflect.get(Script.prototype, 'runInContext');
    this.replace(Script.prototype, {
      runInContext(this: Script, context: object): unknown {
        return runInContext.call(this, context);
      },
    });
  }

  /** The time of the current process. It is ahead of the others after `compute`. */
  get now(): number {
    return Math.max(this.time.now, this.current.busyUntil);
  }

  /** Stands for synchronous code that takes this long. */
  compute(ms: number): void {
    this.current.busyUntil = Math.ceil(this.now + ms);
  }

  /** Replaces properties until `restore`, or until the returned function is called. */
  replace(owner: object, properties: Readonly<Record<string, unknown>>): () => void {
    const before = Object.keys(properties).map(
      (name) => [name, Object.getOwnPropertyDescriptor(owner, name)] as const,
    );
    for (const [name, value] of Object.entries(properties)) {
      Object.defineProperty(owner, name, { value, configurable: true, writable: true });
    }
    syncBuiltinESMExports();
    const undo = (): void => {
      for (const [name, descriptor] of before.splice(0)) {
        if (descriptor === undefined) Reflect.deleteProperty(owner, name);
        else Object.defineProperty(owner, name, descriptor);
      }
    };
    this.undo.unshift(undo);
    return undo;
  }

  restore(): void {
    for (const each of this.undo) each();
    syncBuiltinESMExports();
  }

  /** Runs work in a process, unless that has ended by then. */
  after(process: Process, ms: number, work: () => void, phase: Phase = 'input') {
    process.pendingEvents += 1;
    return this.time.after(this.now - this.time.now + ms, () => {
      process.pendingEvents -= 1;
      this.current = process;
      if (process.busyUntil > this.time.now) this.after(process, phaseMs[phase], work, phase);
      else if (process.backlog !== null) process.backlog.push(work);
      else if (process.isAlive) work();
    });
  }

  thaw(process: Process): void {
    for (const work of process.backlog ?? []) this.after(process, 0, work);
    process.backlog = null;
  }

  /** Resolves in the current process. */
  delay(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(this.current, ms, resolve));
  }

  /** Runs the next event, and the promises that it settles: they belong to the same process. */
  async step(): Promise<void> {
    this.time.step();
    this.digest.add(Math.round(this.time.now * 1000));
    const { current } = this;
    do await realTurn();
    while (current.loadsModules && current.isAlive && current.pendingEvents === 0);
    this.current = this.operator;
  }

  private timer(work: () => void, ms: number, repeats: boolean, phase: Phase = 'timers') {
    const process = this.current;
    let isCancelled = false;
    const fire = (): void => {
      if (isCancelled) return;
      if (repeats) job = this.after(process, ms, fire, phase);
      work();
    };
    let job = this.after(process, ms, fire, phase);
    const cancel = (): void => {
      // The job may be in the backlog of a frozen process already.
      isCancelled = true;
      job.work = null;
    };
    const timer = { cancel, unref: () => timer, ref: () => timer };
    return timer;
  }
}
