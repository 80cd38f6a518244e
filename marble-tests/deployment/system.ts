/**
 * Simulated processes in the virtual time of the simulator. During a run, the timers, clocks and
 * random numbers of Node are replaced, so that the product runs unchanged.
 */
import nodeCrypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { Random } from '../../adapters/testing/simulation/faults.js';
import { Digest } from '../../adapters/testing/simulation/history.js';
import { VirtualTime } from '../../adapters/testing/simulation/node-time.js';
import { Folder } from './disk.js';

const epochMs = Date.UTC(2026);
const realTurn = timers.setImmediate;

export interface Process {
  readonly id: string;
  readonly folder: Folder;
  /** False: none of its code runs again. */
  isAlive: boolean;
}

export class System {
  readonly time = new VirtualTime();
  readonly random: Random;
  /** Of the times of all events. */
  readonly digest = new Digest();
  /** Runs the clients, and injects the faults. */
  readonly operator: Process = { id: 'operator', folder: new Folder(), isAlive: true };
  /** The process whose event is running. */
  current = this.operator;
  private readonly undo: (() => void)[] = [];

  constructor(seed: number) {
    const { time } = this;
    const random = (this.random = Random.of(seed, 1));
    const clear = (timer?: { readonly cancel?: () => void }) => timer?.cancel?.();
    this.replace(globalThis, {
      setTimeout: (work: () => void, ms = 0) => this.timer(work, Math.max(ms, 1), false),
      setInterval: (work: () => void, ms = 0) => this.timer(work, Math.max(ms, 1), true),
      setImmediate: (work: () => void) => this.timer(work, 0.01, false),
      ...{ clearTimeout: clear, clearInterval: clear, clearImmediate: clear },
    });
    this.replace(timers, {
      setTimeout: (ms: number) => this.delay(ms),
      setImmediate: () => this.delay(0),
    });
    this.replace(performance, { now: () => time.now });
    this.replace(Date, { now: () => epochMs + Math.floor(time.now) });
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
  }

  /** Replaces properties until `restore`. */
  replace(owner: object, properties: Readonly<Record<string, unknown>>): void {
    for (const [name, value] of Object.entries(properties)) {
      const before = Object.getOwnPropertyDescriptor(owner, name);
      Object.defineProperty(owner, name, { value, configurable: true, writable: true });
      this.undo.unshift(() => {
        if (before === undefined) Reflect.deleteProperty(owner, name);
        else Object.defineProperty(owner, name, before);
      });
    }
    syncBuiltinESMExports();
  }

  restore(): void {
    for (const each of this.undo) each();
    syncBuiltinESMExports();
  }

  /** Runs work in a process, unless that has ended by then. */
  after(process: Process, ms: number, work: () => void) {
    return this.time.after(ms, () => {
      this.current = process;
      if (process.isAlive) work();
    });
  }

  /** Resolves in the current process. */
  delay(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(this.current, ms, resolve));
  }

  /** Runs the next event, and the promises that it settles: they belong to the same process. */
  async step(): Promise<void> {
    this.time.step();
    this.digest.add(Math.round(this.time.now * 1000));
    await realTurn();
    this.current = this.operator;
  }

  private timer(work: () => void, ms: number, repeats: boolean) {
    const process = this.current;
    const fire = (): void => {
      if (repeats) job = this.after(process, ms, fire);
      work();
    };
    let job = this.after(process, ms, fire);
    const timer = { cancel: () => (job.work = null), unref: () => timer };
    return timer;
  }
}
