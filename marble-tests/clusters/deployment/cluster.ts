/** Nodes, each a `replica()` in a simulated process, and their clients. */
import { distinctUntilChanged, EMPTY, interval, map, Subject, switchMap } from 'rxjs';
import type { StoreNodeOptions } from '../../../adapters/data/key-value/embedded.js';
import type { NodeHandle } from '../../../adapters/node/replica/handle.js';
import type { NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { askNode } from '../../../adapters/node/server/ask-node.js';
import type { HostEvent, ReplicaStatus } from '../../../adapters/node/reducer/replica.js';
import { replica } from '../../../adapters/node/reducer/replica.js';
import { shared } from '../../../adapters/shared.js';
import type { Priority } from '../../../lib/config.js';
import { maxReplay } from '../../../adapters/node/replica/file/fresh-snapshot.js';
import { Log } from '../../../lib/log.js';
import { Folder } from './disk.js';
import { Files, folderPath } from './files.js';
import type { Code, Running } from './program.js';
import { Program } from './program.js';
import { RecipeUsers } from './recipes.js';
import { Sockets } from './sockets.js';
import type { System } from './system.js';
import { Process } from './system.js';

/** What takes longer in virtual time counts as never. */
const timeoutMs = 60_000;

/** Ends a wait in which events cause events while the time stands still. */
const maxSteps = 5_000_000;

/** The options that all kinds of node have. */
export type StartOptions = Omit<StoreNodeOptions, 'maxStateBytes'>;

export class Member {
  // What the next start uses.
  folder = new Folder();
  version = 1;
  priority: Priority = 1;
  /** On an empty disk it founds no cluster. */
  joins = false;
  /** Of a store or an app. Undefined before its first start. */
  onDisk: boolean | undefined;
  // Since the last start.
  process: Process;
  handle: NodeHandle | null = null;
  /** The same node, if it is a `replica()`. */
  running: Running | null = null;
  status: ReplicaStatus | null = null;
  events: HostEvent[] = [];
  warnings: string[] = [];
  /** The node may end with this error. Any other one is a violation. */
  expectedError: RegExp | null = null;

  /** `nodes`: the option. It can have old addresses of the others. */
  constructor(
    readonly id: string,
    public nodes: Readonly<Record<string, string>>,
    readonly machine = id,
  ) {
    this.process = Object.assign(new Process(id, machine, this.folder), { isAlive: false });
  }

  /** Of the commands in its state. */
  get count(): number {
    return this.running?.state.count ?? 0;
  }

  get host(): string {
    return this.address.replace(/:.*/, '');
  }

  get address(): string {
    return this.nodes[this.id] ?? '';
  }
}

export class Cluster {
  name = 'replica';
  members: Member[];
  /** Nodes whose id another one has taken. */
  readonly replaced: Member[] = [];
  readonly random;
  readonly files: Files;
  readonly sockets: Sockets;
  program: Program;
  recipes = new RecipeUsers(this.hold.bind(this));
  /** Emits when another history begins. */
  readonly branched$ = new Subject<void>();
  /** What has happened, for the report of a violation. */
  readonly lines: string[] = [];
  hasClients = true;
  hasRecipes = false;
  /** Of the nodes that start from now on. */
  snapshotEntries = 50;
  private lastName = 0;
  private violation: string | null = null;

  constructor(
    readonly system: System,
    size: number,
  ) {
    const ids = ['a', 'b', 'c', 'd', 'e'].slice(0, size);
    const nodes = Object.fromEntries(ids.map((id) => [id, `${id}:1`]));
    this.members = ids.map((id) => new Member(id, nodes));
    const random = (this.random = system.random);
    this.files = new Files(system);
    this.sockets = new Sockets(system, this.files);
    this.program = new Program(random, (rule) => this.hold(false, rule));
    // As `trailingEntries: 0`, for which a replica has no option. Otherwise only a node that lacks
    // thousands of entries would get a snapshot.
    system.replace(Log.prototype, { trailFrom: (index: number) => index });
    // Likewise, only megabytes of log would let a leader on disk renew its snapshot for a member.
    system.replace(maxReplay, { bytes: 1000, wholeLogBytes: 1000 });
  }

  /** Of the latest term. */
  get leader(): Member | undefined {
    const leaders = this.members.filter(({ status }) => status?.role === 'leader');
    return leaders.sort((a, b) => (b.status?.term ?? 0) - (a.status?.term ?? 0))[0];
  }

  async elected(): Promise<Member> {
    await this.until('a node leads', () => this.leader !== undefined);
    return this.leader as Member;
  }

  shuffled(): Member[] {
    const order: Member[] = [];
    while (order.length < this.members.length) order.push(this.any(...order));
    return order;
  }

  any(...except: readonly (Member | undefined)[]): Member {
    return this.random.pick(this.members.filter((each) => !except.includes(each))) as Member;
  }

  others(member: Member): Member[] {
    return this.members.filter((each) => each !== member);
  }

  /** A node on a new machine. It is not a member yet. */
  newMember(id?: string): Member {
    const machine = `${id ?? 'n'}-${(this.lastName += 1)}`;
    const member = new Member(id ?? machine, { [id ?? machine]: `${machine}:1` }, machine);
    return Object.assign(member, { version: this.any().version });
  }

  /** Returns the successor, on a new machine. The old process goes on, and may end at any time. */
  replace(old: Member, where: 'same address' | 'new address'): Member {
    const successor = this.newMember(old.id);
    if (where === 'same address') successor.nodes = old.nodes;
    this.members = [...this.others(old), successor];
    this.updateOptions(successor);
    this.replaced.push(old);
    old.expectedError = /StoreError|ConfigError|replaced/;
    return successor;
  }

  /** Gives nodes the present members for their next start. */
  updateOptions(...members: readonly Member[]): void {
    const nodes = Object.fromEntries(this.members.map(({ id, address }) => [id, address]));
    for (const each of members) Object.assign(each, { nodes, joins: this.members.length > 1 });
  }

  /** Nodes that start from now on have another history. A founding resets the fencing numbers. */
  branch(program: Program, how: 'restored' | 'founded'): void {
    this.program = program;
    if (how === 'founded') this.recipes = new RecipeUsers(this.hold.bind(this));
    else this.name = `restored-${(this.lastName += 1)}`;
    this.recipes.onRestore();
    this.branched$.next();
  }

  /** Does nothing if the node runs. */
  start(member: Member, changed: Partial<Code> = {}, program = this.program): void {
    if (member.process.isAlive) return;
    const { id, machine, nodes, version, priority } = member;
    this.note(`${machine} starts with version ${version} and ${Object.values(nodes).join(' ')}`);
    Object.assign(member, {
      process: new Process(id, machine, member.folder),
      events: [],
      warnings: [],
      expectedError: null,
    });
    this.system.after(member.process, 0, () => {
      const options: StartOptions = {
        id,
        nodes,
        priority,
        cluster: this.name,
        folder: folderPath,
        insecure: true,
        ...(member.joins && { initialVoters: [] }),
        onWarning: (text) => {
          member.warnings.push(text);
          this.note(`${machine} warns: ${text}`);
        },
        snapshotEvery: { entries: this.snapshotEntries },
        onEvent: (event) => {
          member.events.push(event);
          if (event.type !== 'network') this.note(`${machine} ${JSON.stringify(event)}`);
        },
      };
      member.handle = this.launch(member, options, {
        ...program.code(machine, version),
        ...changed,
      });
      member.handle.status$.subscribe({
        next: (status) => {
          member.status = member.process.isAlive ? status : null;
          this.hold(priority !== 'never' || status.role === 'follower', `${id} must never lead`);
        },
        error: (error: unknown) => {
          const isExpected = member.expectedError?.test(String(error)) ?? false;
          this.hold(isExpected, `${id} ends with ${String(error)}`);
          this.note(`${machine} ${String(error)}`);
          this.end(member, 'kill');
        },
      });
      if (member.running !== null) this.load(member.running, program);
    });
  }

  /** A stop takes some time. */
  end(member: Member, how: 'kill' | 'power loss' | 'stop'): void {
    const { machine, process } = member;
    if (!process.isAlive) return;
    this.note(`${machine}: ${how}`);
    const exit = (): void => {
      process.isAlive = false;
      member.handle = member.running = member.status = null;
      this.sockets.reset(process);
      // All simulated processes share this table. The next one would wait for the dead one's close.
      shared('endingStores', new Map()).clear();
    };
    if (how === 'power loss') {
      member.folder.losePower(this.random);
      this.files.volume.losePower(member.id);
    }
    if (how !== 'stop') return exit();
    // The delay lets its last packets arrive.
    const exitSoon = () => setTimeout(exit, this.sockets.maxLatencyMs);
    this.system.after(process, 0, () => void member.handle?.stop().then(exitSoon, exitSoon));
  }

  /** Ends nodes in any way. */
  async down(...members: readonly Member[]): Promise<void> {
    for (const each of members) this.end(each, this.random.oneOf('kill', 'power loss', 'stop'));
    await this.ended(...members);
  }

  ended(...members: readonly Member[]): Promise<void> {
    return this.until('the node ends', () => members.every(({ process }) => !process.isAlive));
  }

  freeze({ machine, process }: Member): void {
    this.note(`${machine} freezes`);
    process.backlog ??= [];
  }

  /** No packet passes between this node and any other process. */
  isolate({ machine }: Member): void {
    this.note(`${machine} is isolated`);
    this.sockets.isCut = (from, to) => (from.machine === machine) !== (to.machine === machine);
  }

  /** No packet passes between the groups. Clients reach all of them. */
  partition(...groups: readonly (readonly Member[])[]): void {
    const all = groups.flat();
    this.cut(
      groups.flatMap((group) =>
        linksOf(
          group,
          all.filter((each) => !group.includes(each)),
        ),
      ),
    );
  }

  /** Cuts any links, also in one direction only. */
  cutLinks(): void {
    this.cut(linksOf(this.members, this.members).filter(() => this.random.chance(0.3)));
  }

  /** Ends partitions, freezes, and the delays of disks, links and lookups. */
  heal(): void {
    this.cut([]);
    this.sockets.bytesPerMs = () => Infinity;
    this.files.hanging.clear();
    this.sockets.names.slowMs.clear();
    for (const { process } of this.members) this.system.thaw(process);
  }

  /** Stops the clients, and lets their requests end. */
  pause(): Promise<void> {
    this.hasClients = false;
    return this.wait(1000);
  }

  /** Starts all nodes, and waits until each has applied a new command and is a voter. */
  async recover(): Promise<void> {
    this.hasClients = true;
    this.heal();
    for (const member of this.members) this.start(member);
    await this.voting(this.members);
    for (const each of this.replaced.splice(0)) this.end(each, 'kill');
    await this.elected();
  }

  /** Waits until these nodes have applied a new command, and know all members as voters. */
  async voting(members: readonly Member[]): Promise<void> {
    await this.applied(1, members);
    const hasAllVoters = ({ status }: Member): boolean =>
      status?.config.voters.length === this.members.length;
    await this.until('all nodes are voters', () => members.every(hasAllVoters));
  }

  /** Waits until one of these nodes acknowledges a new write. */
  async serves(what: string, members: readonly Member[], withinMs = 20_000): Promise<void> {
    let isDone = false;
    const write = async ({ running }: Member): Promise<void> => {
      if (running === null) return;
      while (!isDone) {
        if (await this.program.write(running)) isDone = true;
        else await this.system.delay(100);
      }
    };
    for (const each of members) this.system.after(each.process, 1, () => void write(each));
    await this.until(what, () => isDone, withinMs);
  }

  /** Lets time pass until work in a process has ended. */
  async run<T>(work: () => Promise<T>, process = this.system.operator): Promise<T> {
    let outcome: Promise<T> | undefined;
    this.system.after(process, 0, () => {
      const promise = work();
      void Promise.allSettled([promise]).then(() => void (outcome = promise));
    });
    await this.until('the request ends', () => outcome !== undefined);
    return outcome as Promise<T>;
  }

  /** Waits until these nodes have applied this many new commands. */
  applied(count: number, members: readonly Member[]): Promise<void> {
    const wanted = this.program.operations.applied + count;
    const hasThem = (member: Member): boolean => member.count >= wanted;
    return this.until('the nodes apply new commands', () => members.every(hasThem));
  }

  /** Sends a request to nodes as the command line does, and waits for any outcome. */
  async ask(request: NodeRequest, ...members: readonly Member[]): Promise<void> {
    const answers = await this.run(() =>
      Promise.all(members.map(({ address }) => askNode(address, request, 5000))),
    );
    this.note(`${JSON.stringify(request)}: ${JSON.stringify(answers)}`);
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
    for (let steps = 0; this.violation === null && !isDone(); steps += 1) {
      if (steps > maxSteps) this.hold(false, `(L) expected within ${maxSteps} steps: ${what}`);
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

  /** Runs in the process of the member. */
  protected launch(member: Member, options: StartOptions, code: Code): NodeHandle {
    return (member.running = replica({ ...options, ...code }));
  }

  private cut(links: readonly string[]): void {
    this.note(`cut links: ${links.join(' ') || 'none'}`);
    this.sockets.isCut = (from, to) =>
      links.length > 0 && links.includes(`${from.machine}>${to.machine}`);
  }

  /** Sends requests to a node, and uses the recipes, within its process. */
  private load(node: Running, program: Program): void {
    const request = (): void => {
      if (this.hasClients) void program.request(node);
      setTimeout(request, this.random.next() * 50 * this.members.length);
    };
    request();
    interval(200)
      .pipe(
        map(() => this.hasClients && this.hasRecipes && program === this.program),
        distinctUntilChanged(),
        switchMap((isOn) => (isOn ? this.recipes.use(node) : EMPTY)),
      )
      .subscribe({
        // The error of the node itself ends the process before this timer.
        error: (error: unknown) =>
          setTimeout(() => this.hold(false, `a recipe fails: ${String(error)}`), 1000),
      });
  }
}

function linksOf(senders: readonly Member[], receivers: readonly Member[]): string[] {
  return senders.flatMap((from) =>
    receivers.filter((to) => to !== from).map((to) => `${from.machine}>${to.machine}`),
  );
}
