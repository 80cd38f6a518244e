/**
 * Explores every run of a prepared cluster within bounds. A state is the state of each node, and
 * the set of all messages and facts so far. Four reductions keep the states few:
 *
 * 1. **Messages stay.** A node can receive each message of the set at any time, again, or never.
 *    That is every order, loss and duplicate, and the network needs no other state.
 * 2. **Silent steps wait.** A step that adds nothing to the set has no effect on other nodes, and
 *    by 1 it stays possible. So each run can be reordered until the silent steps of a node directly
 *    precede its next step that adds something, and only the states after such steps are kept.
 * 3. **More covers less.** If two states have the same nodes, the one with a superset can take each
 *    step of the other, and has each of its contradictions. A state also covers those that it
 *    reaches by silent steps. A covered state is not explored.
 * 4. **Equal states count once.** See `canonical.ts`, and the symmetry in `bounds.ts`.
 *
 * The only exception to 1 is the replacement of a disk, which removes the messages to that process.
 * Silent steps of other nodes stay possible after it.
 *
 * `reductions.test.ts` compares the result with that of a search without them.
 */
import { getHeapStatistics } from 'node:v8';
import type { NodeId } from '../../../lib/index.js';
import type { Bounds } from './bounds.js';
import { sharesOf } from './bounds.js';
import type { Cluster } from './cluster.js';
import { appliedIndexOf } from './cluster.js';
import type { Event, Read } from './events.js';
import type { Output } from './member.js';
import type { Fact } from './properties.js';
import { contradiction } from './properties.js';
import type { Item, Local } from './steps.js';
import { cached, Steps } from './steps.js';

export interface SearchOptions {
  readonly bounds: Bounds;
  /** See `sharesOf`. */
  readonly alike?: string | undefined;
  /** Processor time, so that a busy machine gives the same result. */
  readonly timeLimitMs: number;
  /** A state covers only states whose run is at least as long. That takes more time. */
  readonly isShortest?: boolean;
  /** Default: three quarters of the heap. */
  readonly heapLimitBytes?: number;
  /** Rules that a node shows alone, and that the search passes over to reach their consequences. */
  readonly ignored?: RegExp | undefined;
  /** Called with the messages and facts of each state. */
  readonly onState?: (outputs: readonly Output[]) => void;
}

export type Run = readonly { readonly id: NodeId; readonly event: Event }[];

export type Result = { readonly states: number } & (
  | { readonly outcome: 'complete' }
  | { readonly outcome: 'incomplete'; readonly limit: 'time' | 'memory' }
  | { readonly outcome: 'incomplete'; readonly limit: 'silent steps'; readonly run: Run }
  | { readonly outcome: 'violation'; readonly rule: string; readonly run: Run }
);

/** A run, from its last event backwards. */
interface Trail {
  readonly before: Trail | null;
  readonly id: NodeId;
  readonly event: Event;
  readonly length: number;
}

interface State {
  readonly locals: readonly Local[];
  /** The set of messages and facts. */
  readonly bits: bigint;
  readonly parent: State | null;
  /** The outputs of the last step. */
  readonly added: readonly Item[];
  readonly trail: Trail | null;
  isCovered: boolean;
}

/** A faulty node may take silent steps without end. */
const maxSilentSteps = 24;

export function search(cluster: Cluster, options: SearchOptions): Result {
  return new Search(cluster, options).run();
}

class Search {
  /** By the numbers of their nodes: the states that no other one has a superset of. */
  private readonly seen = new Map<string, State[]>();
  /** The states to explore, by the length of their run. */
  private readonly waiting: (State[] | undefined)[] = [];
  private readonly reads = new Map<number, Read>();

  private readonly steps: Steps;
  private endless: Trail | null = null;

  constructor(
    cluster: Cluster,
    private readonly options: SearchOptions,
  ) {
    const steps = (this.steps = new Steps(cluster, options.ignored));
    const added = steps.itemsOf([...cluster.facts, ...cluster.inFlight]);
    for (const shares of sharesOf(options.bounds, [...cluster.nodes.keys()], options.alike ?? '')) {
      const locals = steps.start((id) => shares.get(id) ?? '');
      this.add(null, locals, added, null);
    }
  }

  run(): Result {
    const begin = process.cpuUsage();
    let states = 0;
    for (const bucket of this.waiting) {
      for (let state = bucket?.pop(); state !== undefined; state = bucket?.pop()) {
        if (state.isCovered) continue;
        const limit = states % 32 === 0 ? this.reachedLimit(begin) : null;
        if (limit !== null) return { outcome: 'incomplete', limit, states };
        states += 1;
        const items = itemsOf(state);
        const rule = violationOf(state, items);
        if (rule !== null) return { outcome: 'violation', rule, run: runOf(state.trail), states };
        this.explore(state, items);
      }
    }
    if (this.endless !== null) {
      return { outcome: 'incomplete', limit: 'silent steps', run: runOf(this.endless), states };
    }
    return { outcome: 'complete', states };
  }

  private reachedLimit(begin: NodeJS.CpuUsage): 'time' | 'memory' | null {
    const heap = getHeapStatistics();
    const { timeLimitMs, heapLimitBytes = 0.75 * heap.heap_size_limit } = this.options;
    if (process.cpuUsage(begin).user / 1000 > timeLimitMs) return 'time';
    return heap.used_heap_size > heapLimitBytes ? 'memory' : null;
  }

  private explore(state: State, items: ReadonlySet<Item>): void {
    const outputs = [...items].map(({ output }) => output);
    this.options.onState?.(outputs);
    const after = appliedIndexOf(outputs);
    const read = cached(this.reads, after, (): Read => ({ type: 'read', after }));
    for (const [place, first] of state.locals.entries()) {
      const { id } = first.shape;
      const inbox = outputs.filter((each) => each.type === 'envelope' && each.to === id) as Event[];
      // This Map grows while it is iterated, so it is the queue of a breadth-first search.
      const silent = new Map([[first, state.trail]]);
      for (const [local, before] of silent) {
        if (lengthOf(before) - lengthOf(state.trail) > maxSilentSteps) {
          this.endless ??= before;
          break;
        }
        for (const event of local.events.concat(inbox, local.left.includes('r') ? [read] : [])) {
          const step = this.steps.stepOf(local, event);
          if (step === null) continue;
          const isSilent = step.items.every((item) => items.has(item) && !isReplacement(item));
          if (isSilent && silent.has(step.next)) continue;
          const trail = { before, id, event, length: lengthOf(before) + 1 };
          const locals = state.locals.map((each, at) => (at === place ? step.next : each));
          if (isSilent) {
            silent.set(step.next, trail);
            this.cover(keyOf(locals), state.bits, trail);
          } else this.add(state, locals, step.items, trail);
        }
      }
    }
  }

  private add(
    parent: State | null,
    locals: Local[],
    added: readonly Item[],
    trail: Trail | null,
  ): void {
    const key = keyOf(locals);
    const bits = added.reduce((sum, { bit }) => sum | bit, parent ? keptBits(parent, added) : 0n);
    const others = this.seen.get(key) ?? [];
    if (others.some((other) => this.covers(other.bits, other.trail, bits, trail))) return;
    const state = { locals, bits, parent, added, trail, isCovered: false };
    this.cover(key, bits, trail);
    this.seen.set(key, [state, ...others.filter((other) => !other.isCovered)]);
    (this.waiting[lengthOf(trail)] ??= []).push(state);
  }

  private cover(key: string, bits: bigint, trail: Trail | null): void {
    for (const other of this.seen.get(key) ?? []) {
      other.isCovered ||= this.covers(bits, trail, other.bits, other.trail);
    }
  }

  private covers(more: bigint, run: Trail | null, less: bigint, other: Trail | null): boolean {
    return (!this.options.isShortest || lengthOf(run) <= lengthOf(other)) && (more & less) === less;
  }
}

const keyOf = (locals: readonly Local[]): string => locals.map(({ number }) => number).join();

const lengthOf = (trail: Trail | null): number => trail?.length ?? 0;

const isReplacement = ({ output }: Item): boolean => output.type === 'replaced';

/** The items of a state that remain after a step with these outputs. */
function keptBits(state: State, added: readonly Item[]): bigint {
  const replaced = added.find(isReplacement)?.output;
  if (replaced?.type !== 'replaced') return state.bits;
  const isLost = ({ output }: Item): boolean =>
    output.type === 'envelope' && output.to === replaced.id;
  return [...itemsOf(state)].filter(isLost).reduce((bits, { bit }) => bits & ~bit, state.bits);
}

function itemsOf(state: State): Set<Item> {
  const items = new Set<Item>();
  for (let each: State | null = state; each !== null; each = each.parent) {
    for (const item of each.added) if ((item.bit & state.bits) !== 0n) items.add(item);
  }
  return items;
}

/** The parent has no contradiction, so one of the two facts is new. */
function violationOf({ added, bits }: State, items: ReadonlySet<Item>): string | null {
  const item = added.find(({ conflicts }) => (conflicts & bits) !== 0n);
  const other = item && [...items].find(({ bit }) => (bit & item.conflicts) !== 0n);
  return item && other ? contradiction(item.output as Fact, other.output as Fact) : null;
}

function runOf(trail: Trail | null): Run {
  return trail === null ? [] : [...runOf(trail.before), { id: trail.id, event: trail.event }];
}
