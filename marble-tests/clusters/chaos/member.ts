/** A node of the cluster, as a process that faults are injected into. */
import type { ChildProcess } from 'node:child_process';
import { appendFileSync, rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../processes/cluster.js';
import { NodeProcess } from '../processes/nodes.js';
import { stamp } from './clock.js';

const imports = ['disk-faults.mjs', 'links.mjs'].flatMap((name) => [
  '--import',
  new URL(name, import.meta.url).href,
]);

/**
 * The trace goes through a pipe to `cat`, which the limit on file sizes does not affect. `echo`
 * ends a line that a kill has cut. The shell keeps the pipe open, so that `cat` never waits for a
 * node that ended early.
 */
const traceByPipe =
  '{ [ -p "$PIPE" ] || mkfifo "$PIPE"; } && echo >>"$TRACE" && ' +
  '{ cat <"$PIPE" >>"$TRACE" & exec 4>"$PIPE"; }';

/** See `disk-faults.mjs`. */
export type DiskFault = `stall ${number}` | 'sync kept' | 'sync lost' | 'space' | 'well';

/** For a start with recovery, on a busy machine. */
const startMs = 180_000;

/** For a graceful stop, and for the end of a node whose disk has failed. */
const stopMs = 60_000;

export interface MemberOptions {
  /** A program with the command `node`. */
  readonly program: string;
  readonly id: string;
  /** The host on which its links to other nodes listen. */
  readonly links: string;
  /** Returns the flag that names other nodes, with their present addresses. */
  readonly membership: () => readonly string[];
  readonly folder: string;
  readonly log: string;
  /** The trace file of all its runs. */
  readonly trace: string;
  readonly snapshotEvery: number;
  readonly reducerVersion: () => number;
  /** Called when the node has become the leader. */
  readonly onLeader: (id: string, term: number) => void;
  /** Called when the node has received a snapshot. */
  readonly onSnapshot: () => void;
  /** Called when the node rebuilds the file of its records. */
  readonly onRebuild: () => void;
  /** Called for a violation, such as an end without a fault. */
  readonly onViolation: (text: string) => void;
}

export class Member extends NodeProcess {
  /** It listens, and is not paused. */
  isListening = false;
  /** False from the loss of its disk until it has received everything again. */
  hasData = true;
  /** Whether it keeps its records in a file, from the next start on. */
  onDisk = false;
  private running: ChildProcess | null = null;
  private ended: Promise<number | null> = Promise.resolve(null);
  /** The node has reported that the cluster removed it. */
  wasRemoved = false;
  /** It must not be started again. */
  private isStoppedForGood = false;
  private isPaused = false;
  private isEndExpected = false;
  private hasDiskFailed = false;
  private onDiskWell: () => void = () => undefined;
  private isKilled = false;
  /** Its file was damaged during this run. A node ends if that hits a file that it is building. */
  isFileDamaged = false;

  constructor(
    private readonly options: MemberOptions,
    port: number,
  ) {
    super(options.id, `127.0.0.1:${port}`, [], options.folder);
  }

  get port(): number {
    return Number(this.address.split(':')[1]);
  }

  get trace(): string {
    return this.options.trace;
  }

  get isRunning(): boolean {
    return this.running !== null;
  }

  /** `fileBlocks`: the limit for each file, in blocks of 512 or 1,024 bytes. */
  spawn(fileBlocks?: number): void {
    if (this.running !== null || this.isStoppedForGood) return;
    this.log(`---- started${this.onDisk ? ' on disk' : ''}`);
    const { links, program, trace, reducerVersion } = this.options;
    const reducer = String(reducerVersion());
    const isSmall = fileBlocks !== undefined;
    const pipe = `${trace}.pipe`;
    const flags = this.flagsFor(isSmall ? pipe : trace);
    // For the lab. The limit would end the recording, and must not affect the trace.
    if (!isSmall) flags.push('--record', `${this.folder}.recording`);
    const { process: running, ended } = this.launch({
      flags,
      input: 'open',
      program,
      nodeFlags: imports,
      env: { LINKS: links, TRACE: trace, PIPE: pipe, REDUCER: reducer },
      ...(isSmall && { fileBlocks, before: traceByPipe }),
    });
    this.running = running;
    this.isEndExpected = fileBlocks !== undefined;
    this.hasDiskFailed = false;
    this.isKilled = false;
    this.isFileDamaged = false;
    for (const input of [running.stdout, running.stderr]) {
      createInterface({ input }).on('line', (line) => this.onLine(line));
    }
    this.ended = ended.then(({ code, signal }) => {
      this.onEnd(code, signal);
      return code;
    });
  }

  private flagsFor(trace: string): string[] {
    const { membership, snapshotEvery } = this.options;
    return [
      ...membership(),
      ...(this.onDisk ? ['--on-disk'] : []),
      ...['--snapshot-every', String(snapshotEvery)],
      ...['--trace', trace, '--trace-limit', String(2 ** 30)],
    ];
  }

  /** Starts the process, and waits until it listens. */
  override async start(): Promise<void> {
    this.spawn();
    await this.waitUntilListening();
  }

  /** Waits until it listens or has ended. If neither happens, that is a violation. */
  async waitUntilListening(): Promise<void> {
    const isReady = async (): Promise<boolean> => this.isListening || this.running === null;
    await until(`${this.id} listens`, isReady, startMs).catch((error: unknown) =>
      this.options.onViolation(String(error)),
    );
  }

  /** Sends SIGKILL, and waits for the end. */
  async crash(): Promise<void> {
    this.kill();
    await this.ended;
  }

  async loseDisk(): Promise<void> {
    this.hasData = false;
    await this.crash();
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** Sends SIGTERM. A process that is still loading ends without a graceful stop. */
  override async stop(): Promise<void> {
    if (this.running === null) return;
    const wasListening = this.isListening;
    this.isEndExpected = true;
    this.isListening = false;
    this.running.kill('SIGTERM');
    const code = await Promise.race([this.ended, sleep(stopMs, 'no end' as const)]);
    if (code === 'no end') {
      this.options.onViolation(`${this.id} does not stop within ${stopMs} ms of SIGTERM`);
      await this.crash();
    } else if (
      code !== 0 &&
      !this.hasDiskFailed &&
      !this.isKilled &&
      (wasListening || code !== null)
    ) {
      this.options.onViolation(`${this.id} has stopped with exit code ${code}`);
    }
  }

  pause(): void {
    if (!this.isListening) return;
    this.isListening = false;
    this.isPaused = true;
    this.running?.kill('SIGSTOP');
  }

  resume(): void {
    if (!this.isPaused) return;
    this.isListening = true;
    this.isPaused = false;
    this.running?.kill('SIGCONT');
  }

  setDiskFault(fault: DiskFault): void {
    this.running?.stdin?.write(`${fault}\n`);
  }

  /** Waits until the node ends because its disk has failed. It must not go on. */
  async waitForDiskFailure(timeoutMs: number): Promise<void> {
    const end = this.ended.then(() => undefined);
    await Promise.race([end, sleep(timeoutMs)]);
    if (this.running === null) return;
    const isWell = new Promise<void>((resolve) => (this.onDiskWell = resolve));
    this.setDiskFault('well');
    await Promise.race([end, isWell]);
    if (!this.hasDiskFailed) return;
    await Promise.race([end, sleep(stopMs)]);
    if (this.running === null) return;
    this.options.onViolation(`${this.id} still runs ${stopMs} ms after a write has failed`);
    await this.crash();
  }

  /** The node was removed from the cluster: gives it some time to stop, then kills it. */
  async stopRemoved(timeoutMs: number): Promise<void> {
    this.isStoppedForGood = true;
    this.isEndExpected = true;
    await Promise.race([this.ended, sleep(timeoutMs)]);
    await this.crash();
  }

  kill(): void {
    this.isEndExpected = true;
    // Another fault may be stopping the process at this moment.
    this.isKilled = true;
    this.isListening = false;
    this.running?.kill('SIGKILL');
  }

  private onLine(line: string): void {
    this.log(line);
    if (line.includes(' listens on ')) this.isListening = true;
    if (line.includes(' has all data up to ')) this.hasData = true;
    if (line.startsWith('disk fault')) this.hasDiskFailed = true;
    if (line === 'disk is well') this.onDiskWell();
    if (line.includes("has the leader's snapshot")) this.options.onSnapshot();
    if (line.includes('rebuilds')) this.options.onRebuild();
    else if (this.isFileDamaged && /records\.sqlite|page \d+:/.test(line))
      this.hasDiskFailed = true;
    if (line.includes(' finds an error: ')) this.options.onViolation(line);
    if (line.includes(' was removed from the cluster')) this.wasRemoved = this.isEndExpected = true;
    const term = / leads in term (\d+)$/.exec(line)?.[1];
    if (term !== undefined) this.options.onLeader(this.id, Number(term));
  }

  private onEnd(code: number | null, signal: NodeJS.Signals | null): void {
    this.running = null;
    this.isListening = false;
    this.isPaused = false;
    const how = signal === null ? `exit code ${code}` : signal;
    this.log(`---- ended: ${how}`);
    if (this.isEndExpected || this.hasDiskFailed) return;
    this.options.onViolation(`${this.id} has ended by itself, with ${how}`);
  }

  private log(line: string): void {
    appendFileSync(this.options.log, `${stamp()} ${line}\n`);
  }
}
