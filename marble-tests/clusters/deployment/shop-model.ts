/** Compares the totals of the shop's triggers with a scan, after each transaction. */
import { decodeRecord } from '../../../adapters/data/app/data/app-state.js';
import { ownKeys } from '../../../adapters/data/app/data/layout.js';
import type { StoredTrigger } from '../../../adapters/data/app/data/triggers.js';
import type { TriggerState } from '../../../adapters/data/app/model/trigger-state.js';
import {
  keyOf as keyOfRecord,
  revisionOf,
  withPrefix,
} from '../../../adapters/data/store/internal.js';
import type { Store } from '../../../adapters/data/store/store.js';
import { Ledger } from './app-ledger.js';
import type { Order, Total } from './shop-program.js';
import { keyOf, noTotal, summedTables, sumsOf } from './shop-program.js';

type Row = Order & { readonly key: string; readonly isChanged: boolean };
type Sum = ReturnType<typeof sumsOf>[number];
type State = TriggerState & { readonly count: number };

/** What outlasts a restore. */
export class Run {
  /** The newest version that was deployed, and its number of migrations. */
  version = 1;
  migrations = 0;
  /** The versions after whose first leader an older program has led. */
  readonly interrupted = new Set<number>();
  /** The triggers that an operator has dismissed. */
  readonly dismissed = new Set<string>();
  /** Those that the operator dismisses now. */
  dismissing: readonly string[] = [];
  /** How often each situation has occurred. */
  readonly counts = new Map<string, number>();
  private newestLeader = 1;

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  onLeader(version: number): void {
    for (let newer = this.newestLeader; newer > version; newer -= 1) this.interrupted.add(newer);
    this.newestLeader = Math.max(this.newestLeader, version);
  }
}

export class ShopModel {
  readonly ledger: Ledger;
  /** Whether the node of a visit runs, by the `door` of the visit. */
  readonly visitors = new Map<string, { readonly isAlive: boolean }>();
  /** The number of the last scheduled job of each key. */
  jobs: readonly (number | undefined)[] = [];
  private readonly states = new Map<string, State>();
  private visits: readonly Row[] = [];
  private revision = 0;
  private calls = 0;

  constructor(
    private readonly run: Run,
    private readonly hold: (condition: boolean, rule: string) => void,
  ) {
    this.ledger = new Ledger(hold);
  }

  /** Of the newest trigger on the orders. */
  get pass(): State {
    const state = this.states.get(`orders${this.run.version}`);
    return state ?? { count: 0, isComplete: false, hasMissed: false };
  }

  get isPassing(): boolean {
    return this.pass.count > 0 && !this.pass.isComplete;
  }

  /** Checks each revision on the first node that has it. `compareStates` covers the others. */
  onApplied(store: Store): void {
    if (store.revision <= this.revision) return;
    this.revision = store.revision;
    const calls = { ...withPrefix('journal/'), start: `journal/${keyOf(this.calls)}` };
    for (const record of store.keys.scan(calls)) {
      this.ledger.onApplied(decodeRecord(record) as string);
      this.calls += 1;
    }
    this.jobs = [0, 1].map((key) => decodeRecord(store.keys.get(`scheduled/${key}`)) as number);
    // `triggerState` would know only the triggers of this node's program.
    const stored = (decodeRecord(store.keys.get(ownKeys.triggers)) ?? []) as StoredTrigger[];
    const sums = sumsOf(this.run.version);
    for (const table of summedTables) {
      const rows = scan(store, table);
      this.hold(!rows.some(({ door }) => door === 'forbidden'), 'a refused write is stored');
      for (const sum of sums.filter(({ of }) => of === table)) {
        const { pass, hasMissed = false } = stored.find(({ name }) => name === sum.name) ?? {};
        this.check(store, sum, { isComplete: pass === 'complete', hasMissed }, rows);
      }
      if (table === 'visits') this.visits = rows;
    }
  }

  /** During its pass, a trigger has the total of the first records. */
  private check(
    store: Store,
    { name, of, version }: Sum,
    { isComplete, hasMissed }: TriggerState,
    rows: readonly Row[],
  ): void {
    const { hold, run } = this;
    const total = (decodeRecord(store.keys.get(`totals/${name}`)) as Total | undefined) ?? noTotal;
    const last = this.states.get(name);
    this.states.set(name, { isComplete, hasMissed, count: total.count });
    hold(isComplete || !last?.isComplete, `${name} is no longer complete`);
    hold(hasMissed || !last?.hasMissed, `${name} no longer reports its missed changes`);
    if (hasMissed) {
      if (!last?.hasMissed) run.count(`missed changes ${isComplete ? 'after' : 'during'} a pass`);
      hold(run.dismissed.has(name), `${name} has missed changes without a dismissal`);
      return hold(run.interrupted.has(version), `${name} has missed changes under its own leaders`);
    }
    const passed = isComplete ? rows : rows.slice(0, total.count);
    const got = `${total.count} records and ${total.cents} cents`;
    const wanted = `${passed.length} records and ${centsOf(passed)} cents`;
    hold(total.gap === null, `the changes that ${name} sees have a gap: ${total.gap}`);
    hold(got === wanted, `${name} has ${got}, but a scan has ${wanted}`);
    if (last === undefined || last.count === 0) return;
    if (of === 'visits') return this.countVisits(rows);
    if (of === 'orders' && isComplete && !last.isComplete) run.count('the exact end of a pass');
    for (const [at, { door, isChanged }] of rows.entries()) {
      const side = at < passed.length ? 'behind the cursor' : 'beyond the cursor';
      if (isChanged) run.count(`${door} ${isComplete ? 'after a pass' : side}`);
    }
  }

  private countVisits(rows: readonly Row[]): void {
    if (rows.some(({ isChanged }) => isChanged)) this.run.count('a presence');
    for (const { key, door } of this.visits) {
      if (rows.some((row) => row.key === key)) continue;
      this.run.count(`the ${this.visitors.get(door)?.isAlive ? 'end' : 'expiry'} of a presence`);
    }
  }
}

/** It reads the store, because `db` refuses a table during a migration. */
function scan(store: Store, table: string): Row[] {
  return Array.from(store.keys.scan(withPrefix(`${table}/`)), (record) => {
    const { cents, door } = decodeRecord(record) as Order;
    const isChanged = revisionOf(record) === store.revision;
    return { cents, door, key: keyOfRecord(record), isChanged };
  });
}

function centsOf(rows: readonly Row[]): number {
  return rows.reduce((sum, { cents }) => sum + cents, 0);
}
