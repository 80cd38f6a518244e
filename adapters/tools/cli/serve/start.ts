/** Runs a whole cluster on this machine: one supervised process per node. */
import { createServer } from 'node:net';
import { join, relative } from 'node:path';
import { styleText } from 'node:util';
import type { Observable } from 'rxjs';
import {
  concat,
  lastValueFrom,
  map,
  merge,
  of,
  ReplaySubject,
  takeUntil,
  takeWhile,
  tap,
  timer,
} from 'rxjs';
import type { NodeId } from '../../../../lib/index.js';
import { parseAddress } from '../../../node/server/internal.js';
import { noSpace } from '../../../storage/disk/internal.js';
import type { ChildEvent } from './child-process.js';
import { child, Processes } from './child-process.js';
import { pageServer } from './page-server.js';
import { lineOf } from './node-process.js';
import type { KeyValueEvent } from '../../../data/key-value/server/internal.js';
import { stripControlChars, table } from '../../../codec/internal.js';

export interface StartOptions {
  /** The program that has the command `node`. */
  readonly program: string;
  /** The folder that holds one folder per node. */
  readonly data: string;
  /** `host:port` of each node, by its id. */
  readonly members: Readonly<Record<NodeId, string>>;
  /** Further arguments for each node. */
  readonly nodeArgs: readonly string[];
  /** Origins of web pages that may read and write, in addition to the dashboard. */
  readonly origins: readonly string[];
  /** The ports are the defaults of the client commands. */
  readonly areDefault: boolean;
  /** Port of the dashboard. 0, or a port in use: any free port. */
  readonly pagePort: number;
  readonly stop$: Observable<unknown>;
  readonly print: (text: string) => void;
  readonly printError: (text: string) => void;
}

/** Without a leader after this time, `start` prints a warning. */
const noLeaderWarningMs = 10_000;

/**
 * Runs the cluster until `stop$` emits; `stop$` must replay. Resolves with the exit code of the
 * program: 0, or 1 if a node could not be started.
 */
export async function start(options: StartOptions): Promise<number> {
  for (const address of Object.values(options.members)) {
    if (await isFree(address)) continue;
    options.printError(
      `${address} is in use: another cluster is probably running (see npx rxraft status). ` +
        'Stop it, or choose other ports with --ports and another folder with --data.\n',
    );
    return 1;
  }
  const stop$ = new ReplaySubject<unknown>(1);
  const stopRequest = options.stop$.subscribe(() => {
    options.print('\nStopping …\n');
    stop$.next(null);
  });
  const processes = new Processes(Object.keys(options.members));
  const page = await pageServer({ ...options, port: options.pagePort, processes });
  const origins = [...page.origins, ...options.origins];
  const nodeArgs = [...options.nodeArgs, '--allow-origin', origins.join(',')];
  stop$.subscribe(() => processes.thawAll());
  const reporter = new ProgressReporter(options, page.url, () => stop$.next(null));
  const nodes = Object.entries(options.members).map(([id, listen]) =>
    child<KeyValueEvent>({
      program: options.program,
      args: argsOf({ ...options, nodeArgs }, id, listen),
      stop$,
      wanted$: processes.wanted(id),
    }).pipe(
      tap((event) => processes.onEvent(id, event)),
      // Do not restart a node that was removed from the cluster.
      takeWhile((event) => event.type !== 'ended' || !reporter.isRemoved(id), true),
      map((event) => () => reporter.onEvent(id, event)),
    ),
  );
  const noLeader$ = timer(noLeaderWarningMs).pipe(
    map(() => () => reporter.onNoLeader()),
    takeUntil(stop$),
  );
  await lastValueFrom(
    concat(
      of(() => reporter.onStart()),
      merge(...nodes, noLeader$),
    ).pipe(tap((report) => report())),
  );
  stopRequest.unsubscribe();
  page.close();
  return reporter.onStopped();
}

function argsOf(options: StartOptions, id: NodeId, listen: string): readonly string[] {
  const peers = Object.entries(options.members).filter(([peer]) => peer !== id);
  const list = peers.map(([peer, address]) => `${peer}=${address}`).join(',');
  return [
    ...['node', '--id', id, '--data', join(options.data, id), '--listen', listen],
    ...(list === '' ? ['--alone'] : ['--peers', list]),
    ...options.nodeArgs,
  ];
}

function isFree(address: string): Promise<boolean> {
  const { host, port } = parseAddress(address);
  return new Promise((resolve) => {
    const probe = createServer();
    probe.once('error', () => resolve(false));
    probe.listen({ host, port, exclusive: true }, () => probe.close(() => resolve(true)));
  });
}

/** Prints what happens in the cluster. */
class ProgressReporter {
  private readonly pids = new Map<NodeId, number>();
  private readonly listening = new Set<NodeId>();
  private readonly ended = new Set<NodeId>();
  private readonly removed = new Set<NodeId>();
  /** The nodes whose first start has failed because of a full disk. */
  private readonly full = new Set<NodeId>();
  private leader: NodeId | null = null;
  private term = 0;
  /** The overview was printed: all nodes were running, with a leader. */
  private hasPrintedOverview = false;
  private hasFailed = false;
  private isStopping = false;

  constructor(
    private readonly options: StartOptions,
    private readonly pageUrl: string,
    private readonly stop: () => void,
  ) {
    options.stop$.subscribe(() => (this.isStopping = true));
  }

  onStart(): void {
    const { members, print } = this.options;
    const count = Object.keys(members).length;
    print(
      `${styleText('bold', 'rxraft')}: a cluster of ${count} on this machine, data in ${this.folder}\n`,
    );
  }

  onEvent(id: NodeId, event: ChildEvent<KeyValueEvent>): void {
    switch (event.type) {
      case 'started':
        return this.onStarted(id, event.pid);
      case 'message':
        return this.onMessage(id, event.message);
      case 'line':
        if (!this.listening.has(id) && event.text.includes(noSpace)) this.full.add(id);
        return this.options.printError(`${id}: ${event.text}\n`);
      case 'ended':
        return this.onEnded(id, event);
    }
  }

  isRemoved(id: NodeId): boolean {
    return this.removed.has(id);
  }

  onNoLeader(): void {
    if (this.hasPrintedOverview || this.isStopping) return;
    this.options.print(
      'There is no leader yet. This machine may be overloaded; the nodes keep trying.\n',
    );
  }

  onStopped(): number {
    if (this.hasFailed) return 1;
    this.options.print(`Stopped. The data stays in ${this.folder}; the next start uses it.\n`);
    return 0;
  }

  private get folder(): string {
    const { data } = this.options;
    const path = relative(process.cwd(), data);
    return path.startsWith('..') ? data : `./${path}`;
  }

  private onStarted(id: NodeId, pid: number): void {
    this.pids.set(id, pid);
    if (this.ended.delete(id))
      this.options.print(`${this.time()} ${id} runs again: process ${pid}\n`);
  }

  private onMessage(id: NodeId, event: KeyValueEvent): void {
    if (event.type === 'listening') {
      this.listening.add(id);
      this.printOverview();
    } else if (event.type === 'roleChanged') {
      if (event.role === 'leader') this.onLeader(id, event.currentTerm);
    } else {
      if (event.type === 'removed') this.removed.add(id);
      const line = lineOf(event, `${this.folder}/${id}`);
      if (line !== null) this.options.print(`${this.time()} ${id} ${stripControlChars(line)}\n`);
    }
  }

  private onLeader(id: NodeId, term: number): void {
    if (term <= this.term) return;
    this.leader = id;
    this.term = term;
    if (this.hasPrintedOverview) {
      const process_ = `process ${this.pids.get(id)}`;
      this.options.print(
        `${this.time()} ${styleText('bold', id)} leads in term ${term}: ${process_}\n`,
      );
    }
    this.printOverview();
  }

  private onEnded(
    id: NodeId,
    { cause, retryDelayMs }: Extract<ChildEvent<never>, { type: 'ended' }>,
  ): void {
    if (this.isStopping || this.hasFailed || this.isRemoved(id)) return;
    const pid = this.pids.get(id);
    // A majority goes on, and the node returns when its disk has room.
    const waitsForRoom =
      this.full.has(id) && 2 * this.full.size < Object.keys(this.options.members).length;
    if (!this.listening.has(id) && !waitsForRoom) {
      // A second try would fail as well. The node has printed the reason.
      this.options.printError(`${id} could not be started: the process ${cause}\n`);
      this.hasFailed = true;
      return this.stop();
    }
    if (this.leader === id) this.leader = null;
    this.ended.add(id);
    const again =
      retryDelayMs === null
        ? 'stopped on the dashboard, start it again there'
        : `it will be started again in ${retryDelayMs / 1000} s`;
    this.options.print(
      `${this.time()} ${styleText('bold', id)} (process ${pid}) ${cause}; ${again}\n`,
    );
    this.printOverview();
  }

  /** Prints the overview once, as soon as all nodes run or lack room, and one of them leads. */
  private printOverview(): void {
    const { members, areDefault, print } = this.options;
    if (this.hasPrintedOverview || this.leader === null) return;
    if (Object.keys(members).some((id) => !this.listening.has(id) && !this.full.has(id))) return;
    this.hasPrintedOverview = true;
    const rows = Object.entries(members).map(([id, address]) => [
      `  ${id}`,
      address,
      `process ${this.pids.get(id)}${id === this.leader ? ', leads' : ''}`,
    ]);
    const nodes = Object.values(members).join(',');
    const variable = areDefault ? '' : `  export RXRAFT_NODES=${nodes}\n`;
    const commands = [
      ['npx rxraft put color blue', 'returns when a majority has it on disk'],
      ['npx rxraft get color', 'asks any node'],
      ['npx rxraft put color red --if blue', 'compare and set'],
      ['npx rxraft status', 'shows the state of each node'],
      [
        `kill -9 ${this.pids.get(this.leader)}`,
        `kills the leader, ${this.leader}: no data is lost`,
      ],
    ].map(([command = '', why = '']) => [`  ${command}`, styleText('dim', `# ${why}`)]);
    print(
      `\n${table(rows)}\n\nDashboard, to watch the cluster and to stop and start nodes:\n\n  ${this.pageUrl}\n`,
    );
    print(`\nIn another terminal, try:\n\n${variable}${table(commands)}\n\n`);
    print('Ctrl-C stops the cluster and keeps the data. Events:\n\n');
  }

  private time(): string {
    return styleText('dim', new Date().toTimeString().slice(0, 8));
  }
}
