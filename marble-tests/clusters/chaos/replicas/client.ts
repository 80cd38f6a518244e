/**
 * A client that sends random requests to replicas. It repeats a command with an unknown outcome on
 * another node, with the same id. The history has all tries of a command as one operation.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Operation } from '../../../../adapters/tools/testing/linearizability/history.js';
import type { Random } from '../../../../adapters/tools/testing/simulation/faults.js';
import { keys } from '../client.js';
import { now } from '../clock.js';
import type { HistoryFile } from '../history-file.js';
import type { Done, ReplicaAnswer, ReplicaCommand, StateVersion } from './requests.js';
import { request } from './requests.js';
import type { StateHistory, LowerBounds } from './state-history.js';
import { PackageClient } from './package-client.js';

const maxTries = 4;

/** The number of acknowledged commands that may be repeated. */
const maxAcknowledged = 100;

type Identified = ReplicaCommand & { readonly id: string };

export type ClientRequest = Pick<Operation, 'op' | 'key' | 'value' | 'expected'>;

/** What all clients of a campaign share. */
export interface SharedContext {
  /** The current addresses. */
  readonly nodes: () => readonly string[];
  readonly history: HistoryFile;
  readonly states: StateHistory;
  readonly reportViolation: (text: string) => void;
}

export class ReplicaClient {
  private nodeIndex: number;
  private commands = 0;
  private isStopped = false;
  /** Half of the clients use `rxraft/client`. The others send HTTP requests: null. */
  private readonly packageClient: PackageClient | null;
  private acknowledged: readonly (StateVersion & { readonly command: Identified })[] = [];
  /** The last known value of each key. */
  private readonly knownValues = new Map<string, string | null>();

  constructor(
    private readonly id: number,
    private readonly random: Random,
    private readonly shared: SharedContext,
  ) {
    this.nodeIndex = id;
    this.packageClient = id % 2 === 0 ? null : new PackageClient();
  }

  async run(): Promise<void> {
    while (!this.isStopped) {
      await this.step();
      await sleep(this.random.below(30));
    }
    this.close();
  }

  stop(): void {
    this.isStopped = true;
  }

  /** Closes the connection, if there is one. */
  close(): void {
    this.packageClient?.close();
  }

  /** Sends and records one request. Null: no node was reachable, so nothing was sent. */
  async call(request: ClientRequest): Promise<Operation | null> {
    const call = now();
    const answer = await (request.op === 'get' ? this.read(request.key) : this.write(request));
    if (answer.outcome === 'refused') return null;
    const end = answer.outcome === 'unknown' ? null : now();
    const outcome = outcomeOf(request, answer);
    const operation = { client: this.id, ...request, call, return: end, ...outcome };
    this.shared.history.add(operation);
    this.recordValue(operation);
    return operation;
  }

  private async step(): Promise<void> {
    const chance = this.random.next();
    if (chance < 0.05) await this.readStale();
    else if (chance < 0.06) await this.dispatchThrowing();
    else if (chance < 0.1) await this.repeatAcknowledged();
    else await this.call(this.randomRequest());
    if (this.random.chance(0.05)) this.useNextNode();
  }

  /** A stale read may return an old state, but only one that the cluster really had. */
  private async readStale(): Promise<void> {
    const { states } = this.shared;
    const { lowerBounds } = states;
    const answer = await request(this.address, 'read', { key: keys[0], consistency: 'stale' });
    if (answer.outcome === 'done') states.onStaleRead(answer, answer.run, lowerBounds);
    else this.useNextNode();
  }

  /** Dispatches a command whose reducer throws. It must fail, also when it is repeated. */
  private async dispatchThrowing(): Promise<void> {
    const { newest: since } = this.shared.states.lowerBounds;
    const answer = await this.command({ id: this.nextId(), type: 'refuse', since });
    if (answer.outcome === 'done')
      this.shared.reportViolation('a command that throws was acknowledged');
  }

  private async read(key: string): Promise<ReplicaAnswer> {
    const { states } = this.shared;
    const { lowerBounds } = states;
    const answer = await request(this.address, 'read', { key, consistency: 'linearizable' });
    if (answer.outcome === 'done') states.onRead(answer, answer.run, lowerBounds);
    else this.useNextNode();
    return answer;
  }

  private async write({ op, key, value, expected }: ClientRequest): Promise<ReplicaAnswer> {
    const type = op === 'get' ? 'refuse' : op;
    const { lowerBounds } = this.shared.states;
    const { newest: since } = lowerBounds;
    const command: Identified = {
      id: this.nextId(),
      type,
      key,
      since,
      ...(typeof value === 'string' && { value }),
      ...(expected !== undefined && { expected }),
    };
    const answer = await this.command(command);
    if (answer.outcome === 'done') this.onAcknowledged(command, answer, lowerBounds);
    if (answer.outcome === 'failed')
      this.shared.reportViolation(`a ${type} failed: ${answer.text}`);
    // An earlier try may have taken effect, and its id may have been removed since.
    const isLate = answer.outcome === 'done' && answer.isLate;
    return isLate ? { outcome: 'unknown', text: 'its id may have been removed' } : answer;
  }

  /** Repeats the command until its outcome is known, at most `maxTries` times. */
  private async command(command: Identified): Promise<ReplicaAnswer> {
    /** The answer to an earlier try that may have taken effect. */
    let possiblyDone: ReplicaAnswer | null = null;
    for (let tries = 1; ; tries += 1) {
      const answer = await this.send(command);
      const { outcome } = answer;
      if (outcome === 'done' || outcome === 'failed') return answer;
      this.useNextNode();
      if (outcome === 'unknown') possiblyDone = answer;
      // Some clients give up early, so that the history has commands with an unknown outcome.
      const isEnough = possiblyDone === null || tries >= maxTries || this.random.chance(0.1);
      if (isEnough) return possiblyDone ?? answer;
      await sleep(this.random.below(300));
    }
  }

  private send(command: Identified): Promise<ReplicaAnswer> {
    if (this.packageClient !== null) return this.packageClient.send(this.shared.nodes(), command);
    return request(this.address, 'dispatch', { command, requestId: command.id });
  }

  private onAcknowledged(command: Identified, done: Done, lowerBounds: LowerBounds): void {
    this.shared.states.onWrite(done, command.id, lowerBounds);
    const { version, digest } = done;
    this.acknowledged = [{ command, version, digest }, ...this.acknowledged].slice(
      0,
      maxAcknowledged,
    );
  }

  /** Repeats an acknowledged command. It must not take effect again. */
  private async repeatAcknowledged(): Promise<void> {
    const before = this.random.pick(this.acknowledged);
    if (before === undefined) return;
    const { command, version, digest } = before;
    const again = await this.send(command);
    if (again.outcome === 'failed')
      this.shared.reportViolation(`${command.id} failed: ${again.text}`);
    if (again.outcome !== 'done') return this.useNextNode();
    if (again.isLate || (again.version === version && again.digest === digest)) return;
    this.shared.reportViolation(
      `${command.id} was applied as version ${version}, and again as ${again.version}`,
    );
  }

  private randomRequest(): ClientRequest {
    // Prefers some keys, so that requests for them overlap.
    const at = Math.min(this.random.below(keys.length), this.random.below(keys.length));
    const key = keys[at] ?? '';
    const chance = this.random.next();
    if (chance < 0.4) return { op: 'get', key };
    if (chance < 0.5) return { op: 'delete', key };
    const value = `${this.id}-${this.commands + 1}`;
    const expected = this.knownValues.get(key);
    if (chance >= 0.7 && expected === undefined) return { op: 'get', key };
    return chance < 0.7 ? { op: 'put', key, value } : { op: 'cas', key, value, expected };
  }

  private recordValue({ op, key, value, outcome, result }: Operation): void {
    if (outcome === 'ok') this.knownValues.set(key, (op === 'get' ? result : value) ?? null);
    else this.knownValues.delete(key);
  }

  private get address(): string {
    const nodes = this.shared.nodes();
    return nodes[this.nodeIndex % nodes.length] ?? '';
  }

  private nextId(): string {
    this.commands += 1;
    return `c${this.id}-${this.commands}`;
  }

  /** Sends the next requests to the next node. */
  private useNextNode(): void {
    this.nodeIndex += 1;
    if (this.random.chance(0.2)) this.close();
  }
}

function outcomeOf(
  { op }: ClientRequest,
  answer: Exclude<ReplicaAnswer, { outcome: 'refused' }>,
): Pick<Operation, 'outcome' | 'result'> {
  if (answer.outcome === 'unknown') return { outcome: 'unknown' };
  if (answer.outcome !== 'done') return { outcome: 'fail' };
  const { found, isMet } = answer;
  if (op === 'get') return { outcome: 'ok', result: found };
  if (op === 'cas' && !isMet) return { outcome: 'fail', result: found };
  return op === 'delete' && found === null ? { outcome: 'ok', result: null } : { outcome: 'ok' };
}
