/** One run of a cluster, step by step. It prepares a scenario, and replays a diagram. */
import type { ClusterConfig, Message, NodeId } from '../../../lib/index.js';
import type { Envelope, Event, Mark } from './events.js';
import type { Output, Setup } from './member.js';
import { Member } from './member.js';
import type { Fact } from './properties.js';
import { contradiction } from './properties.js';

export class Cluster {
  readonly facts: Fact[] = [];
  inFlight: Envelope[] = [];
  readonly nodes: Map<NodeId, { readonly member: Member; readonly events: Event[] }>;

  /** `ids` has a letter for each node. */
  constructor(
    ids: string,
    private readonly setup: Setup,
  ) {
    this.nodes = new Map(
      ids.split('').map((id) => [id, { member: this.memberAfter(id, []), events: [] }]),
    );
  }

  /** A new member, after these events. A node is deterministic, so this also copies one. */
  memberAfter(id: NodeId, events: readonly Event[]): Member {
    const member = new (this.setup.member ?? Member)(id, this.setup);
    for (const event of events) member.perform(event);
    return member;
  }

  /** Returns the rules that this event breaks. */
  perform(id: NodeId, event: Event): string[] {
    const node = this.nodes.get(id);
    if (node === undefined) throw new Error(`the scenario has no node ${id}`);
    node.events.push(event);
    return node.member.perform(event).flatMap((output) => {
      if (output.type === 'envelope') {
        this.inFlight.push(output);
        return [];
      }
      if (output.type === 'replaced') this.inFlight = this.inFlight.filter(({ to }) => to !== id);
      this.facts.push(output);
      return this.facts.flatMap((fact) => contradiction(fact, output) ?? []);
    });
  }

  /** Proposes a configuration to a leader. */
  configure(id: NodeId, config: ClusterConfig): this {
    const input = { type: 'configProposed', proposal: 0, config } as const;
    this.perform(id, { type: 'envelope', to: id, input });
    return this;
  }

  /** Adds the second process of `Setup.doubled`, with a copy of the disk. It does not run yet. */
  double(id: NodeId): this {
    const events: Event[] = [...(this.nodes.get(id)?.events ?? []), 'k', 'z'];
    const name = id.toUpperCase();
    this.nodes.set(name, { member: this.memberAfter(name, events), events });
    return this;
  }

  eventOf(mark: Mark): Event {
    return mark === 'r' ? { type: 'read', after: appliedIndexOf(this.facts) } : mark;
  }

  /** Performs these events at each of these nodes. */
  at(ids: string, marks: string): this {
    for (const id of ids) for (const mark of marks) this.perform(id, this.eventOf(mark as Mark));
    return this;
  }

  /**
   * Completes the writes of these nodes and delivers their messages, until nothing is left or one
   * of them is elected in `term`.
   */
  settle(ids: string, term?: number): this {
    while (!this.facts.some((fact) => fact.type === 'elected' && fact.term === term)) {
      const writer = ids
        .split('')
        .find((id) => this.nodes.get(id)?.member.freeEvents.includes('w'));
      const next = this.inFlight.find(({ to }) => ids.includes(to));
      if (writer !== undefined) this.perform(writer, 'w');
      else if (next === undefined) break;
      else {
        this.inFlight = this.inFlight.filter((each) => each !== next);
        this.perform(next.to, next);
      }
    }
    return this;
  }

  /** Loses the messages in flight. */
  lose({ except }: { readonly except?: Message['type'] } = {}): this {
    return this.keep((_, { type }) => type === except);
  }

  /** Loses all other messages in flight. */
  keep(isKept: (to: NodeId, message: Message<string>) => boolean): this {
    this.inFlight = this.inFlight.filter(
      ({ to, input }) => input.type === 'received' && isKept(to, input.message),
    );
    return this;
  }
}

/** The highest index that any node has applied. */
export function appliedIndexOf(outputs: readonly Output[]): number {
  return outputs.reduce(
    (most, each) => Math.max(most, each.type === 'applied' ? each.index : 0),
    0,
  );
}
