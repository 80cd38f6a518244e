/** Runs child processes and restarts them when they end. */
import type { NodeId } from '../../../../lib/index.js';
import type { ControlRequest, ProcessState } from '../../../node/server/internal.js';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import {
  BehaviorSubject,
  NEVER,
  Observable,
  defer,
  delay,
  distinctUntilChanged,
  map,
  of,
  repeat,
  switchMap,
  takeUntil,
  timer,
} from 'rxjs';
import { hasJobControl } from '../../../storage/disk/internal.js';

export type ChildEvent<Message> =
  | { readonly type: 'started'; readonly pid: number }
  | { readonly type: 'message'; readonly message: Message }
  /** A line of its standard output or standard error. */
  | { readonly type: 'line'; readonly text: string }
  /** `retryDelayMs`: time until the next start; null if none is planned. */
  | { readonly type: 'ended'; readonly cause: string; readonly retryDelayMs: number | null };

export interface ChildOptions {
  readonly program: string;
  readonly args: readonly string[];
  /** Stops the child, and then completes the stream. Must replay. */
  readonly stop$: Observable<unknown>;
  /** False kills the child until true starts it again. Must replay. Default: true. */
  readonly wanted$?: Observable<boolean>;
  /** Time from SIGTERM to SIGKILL. Default 1,700. */
  readonly graceMs?: number;
  /** Delay of a restart. Doubles after every short run, up to 16 times. Default 2,000. */
  readonly retryDelayMs?: number;
}

/** After a shorter run the restart delay doubles. */
const shortRunMs = 5000;

/**
 * Runs a Node program and restarts it when it ends. `s` started, `e` ended:
 *
 *     stop$               -------------x
 *     child               s---e--s------e|
 *
 * Unsubscribing kills it.
 */
export function child<Message>(options: ChildOptions): Observable<ChildEvent<Message>> {
  const { stop$, wanted$ = of(true), retryDelayMs: shortestMs = 2000 } = options;
  let failures = 0;
  let retryDelayMs = shortestMs;
  return defer(() => {
    const startedAt = performance.now();
    const onEnd = (): number => {
      failures = performance.now() - startedAt < shortRunMs ? Math.min(failures + 1, 5) : 1;
      return (retryDelayMs = shortestMs * 2 ** (failures - 1));
    };
    return oneRun<Message>(options, onEnd);
  }).pipe(
    repeat({
      delay: () =>
        wanted$.pipe(
          // An explicit start does not wait for the restart delay.
          switchMap((wanted, at) => (wanted ? timer(at === 0 ? retryDelayMs : 0) : NEVER)),
          takeUntil(stop$),
        ),
    }),
  );
}

/**
 * The data of a key-value node is outside of the heap, so the heap is small. By default, V8 would
 * collect all garbage after each few megabytes of new buffers.
 */
const v8Flags =
  'bun' in process.versions || 'deno' in process.versions ? [] : ['--heap-growing-percent=400'];

function oneRun<Message>(
  { program, args, stop$, wanted$ = of(true), graceMs = 1700 }: ChildOptions,
  onEnd: () => number,
): Observable<ChildEvent<Message>> {
  return new Observable((subscriber) => {
    // In a process group of its own, so that Ctrl-C reaches only the parent, which stops the child.
    const running = spawn(process.execPath, [...v8Flags, program, ...args], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: { ...process.env, RXRAFT_PARENT_PRINTS: '1' },
      detached: hasJobControl(),
    });
    let isWanted = true;
    const end = (cause: string): void => {
      if (subscriber.closed) return;
      subscriber.next({ type: 'ended', cause, retryDelayMs: isWanted ? onEnd() : null });
      subscriber.complete();
    };
    if (running.pid !== undefined) subscriber.next({ type: 'started', pid: running.pid });
    running.on('message', (message) =>
      subscriber.next({ type: 'message', message: message as Message }),
    );
    for (const input of [running.stdout, running.stderr]) {
      if (input === null) continue;
      createInterface({ input }).on('line', (text) => subscriber.next({ type: 'line', text }));
    }
    running.on('error', (error) => end(`could not be run: ${error.message}`));
    // 'close' comes after the last output; 'exit' can come before it.
    running.on('close', (code, signal) =>
      end(signal === null ? `ended with exit code ${code}` : `was ended by ${signal}`),
    );
    subscriber.add(
      wanted$.subscribe((wanted) => {
        isWanted = wanted;
        if (!wanted) running.kill('SIGKILL');
      }),
    );
    subscriber.add(stop$.subscribe(() => running.kill('SIGTERM')));
    subscriber.add(stop$.pipe(delay(graceMs)).subscribe(() => running.kill('SIGKILL')));
    subscriber.add(() => running.kill('SIGKILL'));
  });
}

type States = Readonly<Record<NodeId, ProcessState>>;

/** The state of the node processes, and the commands of the dashboard that change it. */
export class Processes {
  readonly state$: BehaviorSubject<States>;
  private readonly pids = new Map<NodeId, number>();

  constructor(ids: readonly NodeId[]) {
    this.state$ = new BehaviorSubject<States>(
      Object.fromEntries(ids.map((id) => [id, 'ended' as const])),
    );
  }

  /** Emits false while the dashboard has stopped this node. Replays. */
  wanted(id: NodeId): Observable<boolean> {
    return this.state$.pipe(
      map((states) => states[id] !== 'stopped'),
      distinctUntilChanged(),
    );
  }

  onEvent(id: NodeId, event: ChildEvent<unknown>): void {
    if (event.type === 'started') {
      this.pids.set(id, event.pid);
      this.set(id, 'running');
    } else if (event.type === 'ended') {
      this.pids.delete(id);
      if (this.state$.value[id] !== 'stopped') this.set(id, 'ended');
    }
  }

  /** Ignores requests that do not fit the state of the process. */
  onRequest({ type, node }: ControlRequest): void {
    const states = this.state$.value;
    const state = Object.hasOwn(states, node) ? states[node] : undefined;
    const isUp = state === 'running' || state === 'frozen';
    if (type === 'stop' && isUp) this.set(node, 'stopped');
    else if (type === 'start' && state === 'stopped') this.set(node, 'ended');
    else if (type === 'freeze' && state === 'running' && hasJobControl())
      this.signal(node, 'SIGSTOP', 'frozen');
    else if (type === 'thaw' && state === 'frozen') this.signal(node, 'SIGCONT', 'running');
  }

  /** A frozen process would not react to SIGTERM. */
  thawAll(): void {
    for (const node of Object.keys(this.state$.value)) this.onRequest({ type: 'thaw', node });
  }

  private signal(id: NodeId, signal: NodeJS.Signals, state: ProcessState): void {
    const pid = this.pids.get(id);
    if (pid === undefined) return;
    try {
      process.kill(pid, signal);
      this.set(id, state);
    } catch {
      // The process has ended, or the system does not support the signal: keep the state.
    }
  }

  private set(id: NodeId, state: ProcessState): void {
    if (this.state$.value[id] === state) return;
    this.state$.next({ ...this.state$.value, [id]: state });
  }
}
