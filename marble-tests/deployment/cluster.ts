/** Three nodes, each a `replica()` in a simulated process, and their clients. */
import type { NodeRequest } from '../../adapters/replica/protocol.js';
import { askNode } from '../../adapters/server/ask-node.js';
import type { HostEvent, ReplicaStatus } from '../../adapters/server/replica.js';
import { replica } from '../../adapters/server/replica.js';
import type { Priority } from '../../lib/config.js';
import { Log } from '../../lib/log.js';
import { Folder } from './disk.js';
import { Files, folderPath } from './files.js';
import type { Running } from './program.js';
import { Program } from './program.js';
import { Sockets } from './sockets.js';
import type { Process, System } from './system.js';

/** What takes longer in virtual time counts as never. */
const timeoutMs = 60_000;

export class Member {
  // What the next start uses.
  folder = new Folder();
  version = 1;
  priority: Priority = 1;
  /** The option `nodes`. It can have old addresses of the others. */
  nodes: Readonly<Record<string, string>> = { a: 'a:1', b: 'b:1', c: 'c:1' };
  // Since the last start.
  process: Process;
  running: Running | null = null;
  status: ReplicaStatus | null = null;
  events: HostEvent[] = [];
  /** The node may end with this error. Any other one is a violation. */
  expectedError: RegExp | null = null;

  constructor(readonly id: string) {
    this.process = { id, folder: this.folder, isAlive: false };
  }

  get address(): string {
    return this.nodes[this.id] ?? '';
  }
}

export class Cluster {
  readonly members = ['a', 'b', 'c'].map((id) => new Member(id));
  readonly random;
  readonly files: Files;
  readonly sockets: Sockets;
  readonly program: Program;
  /** What has happened, for the report of a violation. */
  readonly lines: string[] = [];
  hasClients = true;
  private violation: string | null = null;

  constructor(readonly system: System) {
    const random = (this.random = system.random);
    this.files = new Files(system);
    this.sockets = new Sockets(system, this.files);
    this.program = new Program(random, (rule) => this.hold(false, rule));
    // As `trailingEntries: 0`, for which a replica has no option. Otherwise only a node that lacks
    // thousands of entries would get a snapshot.
    system.replace(Log.prototype, { trailFrom: (index: number) => index });
    setInterval(() => {
      const { process, running } = this.any();
      if (!this.hasClients || running === null) return;
      system.after(process, random.next() * 25, () => void this.program.request(running));
    }, 25);
  }

  get leader(): Member | undefined {
    return this.members.find(({ status }) => status?.role === 'leader');
  }

  any(...except: readonly (Member | undefined)[]): Member {
    return this.random.pick(this.members.filter((each) => !except.includes(each))) as Member;
  }

  others(member: Member): Member[] {
    return this.members.filter((each) => each !== member);
  }

  /** Does nothing if the node runs. */
  start(member: Member, changed: { readonly migrate?: (state: never) => never } = {}): void {
    if (member.process.isAlive) return;
    const { id, nodes, version, priority } = member;
    this.note(`${id} starts with version ${version} and ${Object.values(nodes).join(' ')}`);
    Object.assign(member, {
      process: { id, folder: member.folder, isAlive: true },
      events: [],
      expectedError: null,
    });
    this.system.after(member.process, 0, () => {
      member.running = replica({
        ...{ id, nodes, priority, folder: folderPath, insecure: true },
        ...{ ...this.program.reducer(id, version), ...changed },
        snapshotEvery: { entries: 50 },
        onEvent: (event) => {
          member.events.push(event);
          if (event.type !== 'network') this.note(`${id} ${JSON.stringify(event)}`);
        },
      });
      member.running.status$.subscribe({
        next: (status) => {
          member.status = member.process.isAlive ? status : null;
          this.hold(priority !== 'never' || status.role === 'follower', `${id} must never lead`);
        },
        error: (error: unknown) => {
          const isExpected = member.expectedError?.test(String(error)) ?? false;
          this.hold(isExpected, `${id} ends with ${String(error)}`);
          this.end(member, 'kill');
        },
      });
    });
  }

  /** A stop takes some time. */
  end(member: Member, how: 'kill' | 'power loss' | 'stop'): void {
    const { id, process } = member;
    this.note(`${id}: ${how}`);
    const exit = (): void => {
      process.isAlive = false;
      member.running = member.status = null;
      this.sockets.reset(id);
    };
    if (how === 'power loss') member.folder.losePower(this.random);
    if (how !== 'stop') return exit();
    // The delay lets its last packets arrive.
    const exitSoon = () => setTimeout(exit, this.sockets.maxLatencyMs);
    this.system.after(process, 0, () => void member.running?.stop().then(exitSoon, exitSoon));
  }

  /** Ends nodes in any way. */
  async down(...members: readonly Member[]): Promise<void> {
    for (const each of members) this.end(each, this.random.oneOf('kill', 'power loss', 'stop'));
    await this.ended(...members);
  }

  ended(...members: readonly Member[]): Promise<void> {
    return this.until('the node ends', () => members.every(({ process }) => !process.isAlive));
  }

  /** Starts all nodes, and waits until each has applied a new command and is a voter. */
  async recover(): Promise<void> {
    this.hasClients = true;
    this.sockets.isolated = null;
    for (const member of this.members) this.start(member);
    await this.applied(1, this.members);
    const hasAllVoters = ({ status }: Member): boolean => status?.config.voters.length === 3;
    await this.until('all nodes are voters', () => this.members.every(hasAllVoters));
    await this.until('a node leads', () => this.leader !== undefined);
  }

  /** Waits until these nodes have applied this many new commands. */
  applied(count: number, members: readonly Member[]): Promise<void> {
    const wanted = this.program.operations.applied + count;
    const hasThem = ({ running }: Member): boolean => (running?.state.count ?? 0) >= wanted;
    return this.until('the nodes apply new commands', () => members.every(hasThem));
  }

  /** Sends a request to nodes as the command line does, and waits for any outcome. */
  ask(request: NodeRequest, ...members: readonly Member[]): Promise<void> {
    let left = members.length;
    for (const { address } of members) {
      setImmediate(() => void askNode(address, request, 5000).then(() => (left -= 1)));
    }
    return this.until('the request ends', () => left === 0);
  }

  wait(ms: number): Promise<void> {
    const { time } = this.system;
    const { at } = time.after(ms, () => undefined);
    return this.until('time passes', () => time.now >= at);
  }

  /** Lets time pass. Throws the first violation. */
  async until(what: string, isDone: () => boolean, withinMs = timeoutMs): Promise<void> {
    const { time } = this.system;
    const end = time.now + withinMs;
    while (this.violation === null && !isDone()) {
      if (time.now > end) this.hold(false, `(L) expected within ${withinMs} ms: ${what}`);
      await this.system.step();
    }
    if (this.violation !== null) throw new Error(this.violation);
  }

  hold(condition: boolean, rule: string): void {
    if (!condition) this.violation ??= rule;
  }

  note(text: string): void {
    this.lines.push(`${this.system.time.now.toFixed(1).padStart(9)} ms  ${text}`);
  }
}
