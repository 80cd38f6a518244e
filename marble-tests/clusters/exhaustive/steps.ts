/**
 * The states of single nodes, and the steps between them. A node is deterministic, so a real `Node`
 * takes each step once, and the search looks it up afterwards.
 */
import type { NodeId } from '../../../lib/index.js';
import { keyOf } from './canonical.js';
import type { Cluster } from './cluster.js';
import type { Event } from './events.js';
import { markOf } from './events.js';
import type { Member, Output } from './member.js';
import { contradiction } from './properties.js';

/** A message or a fact. A set of them is the sum of their bits. */
export interface Item {
  readonly output: Output;
  readonly bit: bigint;
  /** The facts that contradict this one. */
  conflicts: bigint;
}

/** The state of one member. */
interface Shape {
  readonly id: NodeId;
  readonly key: string;
  /** One way to get there. */
  readonly events: readonly Event[];
  readonly freeEvents: readonly Event[];
  readonly effects: Map<Event, Effect | null>;
  readonly locals: Map<string, Local>;
}

interface Effect {
  readonly next: Shape;
  readonly items: readonly Item[];
}

/** The state of one member, with what the bounds still allow it. */
export interface Local {
  readonly number: number;
  readonly shape: Shape;
  /** A mark for each event that is left, and an `a` for each round of AppendEntries. */
  readonly left: string;
  /** The events that need no message, except a read. */
  readonly events: readonly Event[];
  readonly steps: Map<Event, Step | null>;
}

export interface Step {
  readonly next: Local;
  readonly items: readonly Item[];
}

export class Steps {
  readonly items = new Map<string, Item>();
  private readonly shapes = new Map<string, Shape>();
  private locals = 0;
  /** The last member, if its step has changed nothing. It saves a replay. */
  private spare: { readonly shape: Shape; readonly member: Member } | null = null;

  constructor(
    private readonly cluster: Cluster,
    private readonly ignored?: RegExp,
  ) {}

  /** The nodes as they are prepared. */
  start(leftOf: (id: NodeId) => string): Local[] {
    return [...this.cluster.nodes].map(([id, { member, events }]) =>
      this.localOf(this.shapeOf(member, events), leftOf(id)),
    );
  }

  /** Null if the event changes nothing and sends nothing. */
  stepOf(local: Local, event: Event): Step | null {
    let step = local.steps.get(event);
    if (step !== undefined) return step;
    const effect = this.effectOf(local.shape, event);
    step = effect && this.withinBounds(local.left.replace(markOf(event) ?? '', ''), effect);
    local.steps.set(event, step);
    return step;
  }

  /** When a node has used up its rounds, its AppendEntries calls are lost. */
  private withinBounds(left: string, { next, items }: Effect): Step {
    return {
      next: this.localOf(next, items.some(isCall) ? left.replace('a', '') : left),
      items: left.includes('a') ? items : items.filter((item) => !isCall(item)),
    };
  }

  private effectOf(shape: Shape, event: Event): Effect | null {
    const known = shape.effects.get(event);
    if (known !== undefined) return known;
    const { spare, cluster } = this;
    const member =
      spare?.shape === shape ? spare.member : cluster.memberAfter(shape.id, shape.events);
    const items = this.itemsOf(member.perform(event));
    const next = this.shapeOf(member, [...shape.events, event]);
    this.spare = next === shape ? { shape, member } : null;
    const effect = next === shape && items.length === 0 ? null : { next, items };
    shape.effects.set(event, effect);
    return effect;
  }

  private shapeOf(member: Member, events: readonly Event[]): Shape {
    const { name: id, freeEvents } = member;
    const key = keyOf(member);
    return cached(this.shapes, key, () => {
      return { id, key, events, freeEvents, effects: new Map(), locals: new Map() };
    });
  }

  private localOf(shape: Shape, left: string): Local {
    return cached(shape.locals, left, () => {
      const counted = [...new Set(left.replace(/[ar]/g, ''))] as Event[];
      const events = [...shape.freeEvents, ...counted];
      return { number: this.locals++, shape, left, events, steps: new Map() };
    });
  }

  itemsOf(outputs: readonly Output[]): Item[] {
    return outputs
      .filter((output) => output.type !== 'broken' || !this.ignored?.test(output.rule))
      .map((output) => cached(this.items, JSON.stringify(output), () => this.newItem(output)));
  }

  private newItem(output: Output): Item {
    const item = { output, bit: 1n << BigInt(this.items.size), conflicts: 0n };
    if (output.type === 'envelope') return item;
    for (const other of [item, ...this.items.values()]) {
      if (other.output.type === 'envelope' || !contradiction(output, other.output)) continue;
      item.conflicts |= other.bit;
      other.conflicts |= item.bit;
    }
    return item;
  }
}

function isCall({ output }: Item): boolean {
  const input = output.type === 'envelope' ? output.input : null;
  return input?.type === 'received' && input.message.type === 'appendEntriesCall';
}

export function cached<K, V>(map: Map<K, V>, key: K, create: () => V): V {
  const value = map.get(key) ?? create();
  map.set(key, value);
  return value;
}
