/**
 * The clients of the lab: each writes or reads once, and looks for the leader if it has asked
 * another node.
 */
import type { LogPosition } from '../../../../lib/index.js';
import type { Change, ClientRequest } from './history.js';
import type { LabNode } from './node.js';
import type { Operation } from './plan.js';
import { commandOf } from './plan.js';
import { sentences } from './sentences.js';
import type { World } from './world.js';

const retryMs = 40;

interface Pending {
  readonly request: ClientRequest;
  /** Where the write is in the log of the leader. */
  position: LogPosition | null;
  /** A read must see this entry. */
  readonly leastIndex: number;
}

export class Clients {
  readonly requests: ClientRequest[] = [];
  /** By the number that the core answers with. */
  private readonly pending = new Map<number, Pending>();
  /** By term and index, also after the client has given up. */
  private readonly accepted = new Map<string, ClientRequest>();
  private lastId = 0;

  constructor(private readonly world: World) {}

  begin(type: ClientRequest['type'], { on: node, key = '', value }: Operation): void {
    const at = this.world.time.now;
    const request: ClientRequest = { type, at, node, key, value, outcome: 'waits', endedAt: null };
    this.requests.push(request);
    this.ask(request, node);
  }

  private ask(request: ClientRequest, to: string): void {
    const node = this.world.nodes.get(to);
    request.node = to;
    if (node?.isUp !== true) {
      this.askNext(request);
      return;
    }
    const id = (this.lastId += 1);
    const leastIndex = this.world.checks.confirmedIndex(request.key);
    this.pending.set(id, { request, position: null, leastIndex });
    node.handle(
      request.type === 'write'
        ? { type: 'proposed', proposal: id, commands: [commandOf(request)] }
        : { type: 'readRequested', reads: id },
    );
  }

  /** The node that was asked is down, or knows no leader. */
  private askNext(request: ClientRequest): void {
    const ids = [...this.world.nodes.keys()];
    const next = ids[(ids.indexOf(request.node) + 1) % ids.length] ?? request.node;
    this.world.time.after(retryMs, () => this.ask(request, next));
  }

  onAccepted(id: number, position: LogPosition): void {
    const pending = this.pending.get(id);
    if (pending === undefined) return;
    pending.position = position;
    this.accepted.set(`${position.term} ${position.index}`, pending.request);
  }

  onRefused(node: LabNode, id: number, leaderId: string | null): void {
    const request = this.pending.get(id)?.request;
    this.pending.delete(id);
    if (request === undefined) return;
    if (leaderId === null || leaderId === node.id) {
      this.askNext(request);
      return;
    }
    this.world.tell(node, sentences.redirected(node.id, leaderId));
    this.ask(request, leaderId);
  }

  /** A node has applied a command. The leader tells the client that waits for it. */
  onApply(node: LabNode, index: number, term: number, change: Change): void {
    const write = this.accepted.get(`${term} ${index}`);
    if (write !== undefined) write.change ??= change;
    if (node.core?.role !== 'leader') return;
    for (const [id, { request, position }] of this.pending) {
      if (request.node !== node.id || position?.index !== index || position.term !== term) continue;
      this.end(id, 'done');
      const isHolder = (each: string): boolean =>
        this.world.nodes.get(each)?.hasOnDisk(position) === true;
      this.world.tell(node, sentences.committed(commandOf(request), isHolder, node.core.config));
      this.world.checks.onConfirmed({ ...request, index, term });
    }
  }

  onRead(node: LabNode, ids: readonly number[], index: number): void {
    for (const id of ids) {
      const pending = this.pending.get(id);
      if (pending === undefined) continue;
      pending.request.value = node.stateMachine.read(pending.request.key);
      const answer = commandOf(pending.request);
      this.end(id, 'done');
      this.world.tell(node, sentences.hasRead(node.id, answer));
      this.world.checks.onRead(node.id, answer, index, pending.leastIndex);
    }
  }

  /** The node is down or leads no more: it can't answer. */
  onLost(node: LabNode): void {
    for (const [id, { request, position }] of this.pending) {
      if (request.node !== node.id) continue;
      if (position === null) {
        // Nothing was written, so the client can ask again.
        this.pending.delete(id);
        this.askNext(request);
        continue;
      }
      this.end(id, 'unknown');
      this.world.tell(node, sentences.unknown(commandOf(request)));
    }
  }

  private end(id: number, outcome: 'done' | 'unknown'): void {
    const request = this.pending.get(id)?.request;
    this.pending.delete(id);
    if (request === undefined) return;
    request.outcome = outcome;
    request.endedAt = this.world.time.now;
  }
}
