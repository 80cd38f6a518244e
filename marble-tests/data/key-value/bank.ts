/** Transfers between accounts, and their checks. The simulator and the chaos test run them. */
import { isDeepStrictEqual } from 'node:util';
import type { Observable } from 'rxjs';
import {
  defer,
  finalize,
  ignoreElements,
  merge,
  repeat,
  retry,
  switchMap,
  takeUntil,
  tap,
  throwError,
  timer,
} from 'rxjs';
import type { KeyValueStore, Listing, Pair } from '../../../adapters/data/key-value/client.js';
import { RequestError } from '../../../adapters/data/key-value/client.js';
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';

export type Store = KeyValueStore<string, string>;
export type Hold = (condition: boolean, rule: string) => void;
type Values = Map<string, string | undefined>;

interface Account {
  readonly balance: number;
  /** Counts the changes of the account. */
  readonly version: number;
  /** The id of the last one. */
  readonly transfer: number;
}

const prefix = 'bank/';
const keys = Array.from({ length: 8 }, (_, at) => `${prefix}${at}`);

/** An account without a key is empty, so the sum is always 0. */
function accountOf(value: string | undefined): Account {
  return value === undefined
    ? { balance: 0, version: 0, transfer: 0 }
    : (JSON.parse(value) as Account);
}

function valuesOf(pairs: readonly Pair<string, string>[]): Values {
  return new Map(pairs.map(({ key, value }) => [key, value]));
}

/** Repeats work, also after the errors that faults cause. A refusal of the operation is none. */
export function repeated(work$: Observable<unknown>, pauseMs: number): Observable<never> {
  const isExpected = (error: unknown): boolean =>
    error instanceof RequestError &&
    error.outcome !== 'failed' &&
    !/upgrade|has no keys|protocol/.test(error.message);
  return work$.pipe(
    retry({
      delay: (error: unknown) => (isExpected(error) ? timer(pauseMs) : throwError(() => error)),
    }),
    repeat({ delay: pauseMs }),
    ignoreElements(),
  );
}

export class Bank {
  /** False: clients only read. */
  isOpen = true;
  readonly counts = { transfers: 0, conflicts: 0, lists: 0, events: 0 };
  private lastId = 0;
  /** The highest version of each account that any client has seen. */
  private newest = new Map<string, number>();
  /** What clients have seen. No fact may change. */
  private facts = new Map<string, unknown>();

  constructor(
    private readonly random: Random,
    private readonly hold: Hold,
  ) {}

  /** The checks for a store that is restored from a backup which begins now. */
  branch(): Bank {
    const bank = new Bank(this.random, this.hold);
    bank.newest = new Map(this.newest);
    bank.facts = new Map(this.facts);
    // The backup can also have later transfers.
    bank.lastId = this.lastId + 1e6;
    return bank;
  }

  /** Transfers, lists and watches. `copy` follows the accounts, by one list and one watch. */
  use(store: Store, copy: Values): Observable<never> {
    const briefly$ = defer(() => this.follow(store, new Map())).pipe(takeUntil(timer(1500)));
    return merge(
      repeated(
        defer(() => this.transfer(store)),
        150,
      ),
      repeated(briefly$, 100),
      repeated(this.follow(store, copy), 100),
    );
  }

  async equals(store: Store, copy: Values): Promise<boolean> {
    return isDeepStrictEqual(valuesOf((await this.list(store)).entries), copy);
  }

  private async list(
    store: Store,
    consistency: 'linearizable' | 'stale' = 'linearizable',
  ): Promise<Listing<string, string>> {
    const known = consistency === 'stale' ? [] : [...this.newest];
    const listing = await store.list({ prefix, consistency });
    const values = valuesOf(listing.entries);
    for (const [key, version] of known) {
      this.hold(
        accountOf(values.get(key)).version >= version,
        `a list lacks version ${version} of ${key}`,
      );
    }
    for (const { key, value, revision } of listing.entries) this.see(key, value, revision);
    this.checkSum(values, 'a list');
    this.counts.lists += 1;
    return listing;
  }

  /** If a repetition ran again, it would report a conflict for a transfer that lists show. */
  private async transfer(store: Store): Promise<void> {
    const { random } = this;
    const { entries } = await this.list(store, random.chance(0.2) ? 'stale' : 'linearizable');
    if (!this.isOpen) return;
    const transfer = (this.lastId += 1);
    const amount = random.between(1, 100);
    const from = random.pick(keys) ?? '';
    const sides = [from, random.pick(keys.filter((key) => key !== from)) ?? ''].map((key) => {
      const { value, revision } = entries.find((each) => each.key === key) ?? {};
      const old = accountOf(value);
      const balance = old.balance + (key === from ? -amount : amount);
      return {
        check: random.chance(0.5) ? { key, value } : { key, revision },
        operation: {
          put: key,
          value: JSON.stringify({ balance, version: old.version + 1, transfer }),
        },
      };
    });
    const operations = sides.map(({ operation }) => operation);
    try {
      const result = await store.transaction({
        checks: sides.map(({ check }) => check),
        operations,
      });
      this.counts[result.outcome === 'done' ? 'transfers' : 'conflicts'] += 1;
      if (result.outcome === 'conflict') this.record(`transfer ${transfer}`, 'refused');
      else for (const { put, value } of operations) this.see(put, value, result.revision);
    } catch (error) {
      if (error instanceof RequestError && error.outcome === 'notApplied') {
        this.record(`transfer ${transfer}`, 'refused');
      }
      throw error;
    }
  }

  private follow(store: Store, copy: Values): Observable<unknown> {
    const replace = (pairs: readonly Pair<string, string>[]): void => {
      copy.clear();
      for (const { key, value } of pairs) copy.set(key, value);
    };
    const current: Pair<string, string>[] = [];
    return defer(() => this.list(store)).pipe(
      tap(({ entries }) => replace(entries)),
      switchMap(({ revision }) => store.watch$({ prefix }, { after: revision })),
      tap((event) => {
        if (event.type === 'lost') current.length = 0;
        if (event.type === 'current') current.push(...event.values);
        if (event.type === 'current' && event.isLast) replace(current.splice(0));
        for (const { key, value } of event.type === 'changes' ? event.changes : []) {
          const [before, after] = [accountOf(copy.get(key)).version, accountOf(value).version];
          this.hold(
            after === before + 1,
            `a watch of ${key} goes from version ${before} to ${after}`,
          );
          this.see(key, value);
          copy.set(key, value);
        }
        this.checkSum(copy, 'a watch');
        this.counts.events += 1;
      }),
      finalize(() => (current.length = 0)),
    );
  }

  private checkSum(values: Values, where: string): void {
    const sum = [...values.values()].reduce((total, each) => total + accountOf(each).balance, 0);
    this.hold(sum === 0, `the sum of the accounts is ${sum} in ${where}`);
  }

  private see(key: string, value: string | undefined, revision?: number): void {
    const { version, transfer } = accountOf(value);
    this.newest.set(key, Math.max(this.newest.get(key) ?? 0, version));
    this.record(`version ${version} of ${key}`, value);
    this.record(`transfer ${transfer}`, 'applied');
    if (revision === undefined) return;
    this.record(`the revision of transfer ${transfer}`, revision);
    this.record(`the transfer at revision ${revision}`, transfer);
  }

  private record(fact: string, value: unknown): void {
    const first = this.facts.get(fact) ?? value;
    this.hold(first === value, `${fact} is both ${String(first)} and ${String(value)}`);
    this.facts.set(fact, first);
  }
}
