/**
 * Says which keys are secret: those of the secret tables, and then also all keys of rxraft, because
 * timers, outcomes and migrations have copies of keys and values. The leader stores the names of
 * these tables with its first write, so they also hold on a node with another program.
 */
import type { Key, Range, Store, StoredRecord } from '../../store/internal.js';
import { intersect, valueOf, withPrefix } from '../../store/internal.js';
import type { TableDefinitions } from '../model/table.js';
import { plainValues } from '../model/users.js';
import { ownKeys, timersTable } from './layout.js';

/** The code of an AppError that only operators get. */
export const forbiddenCode = 'rxraft/forbidden';

export class Secrets {
  private readonly declared: readonly string[];
  private readonly released: readonly string[];
  /** Kept for the time in which the node loads its data, and a watch still sends old changes. */
  private lastStored: readonly string[] = [];
  private isCurrent = false;

  /** `readNames` returns undefined while the node loads its data. */
  constructor(
    tables: TableDefinitions,
    store: Store,
    private readonly readNames: () => StoredRecord | null | undefined,
  ) {
    const names = Object.keys(tables);
    this.declared = names.filter((name) => tables[name]?.secret === true);
    this.released = names.filter((name) => tables[name]?.secret === false);
    store.isLoaded$.subscribe(() => (this.isCurrent = false));
    store.commit$.subscribe(({ changes }) => {
      const change = changes.find(({ key }) => key === ownKeys.secrets);
      if (change !== undefined) this.lastStored = decodeNames(change.value);
    });
  }

  /** The first secret prefix that has keys in this range, such as `auth.session/` or `$`. */
  prefixIn(range: Range): Key | undefined {
    return this.prefixes().find((prefix) => hasKeys(intersect(range, withPrefix(prefix))));
  }

  hasTable(name: string): boolean {
    return this.prefixIn(withPrefix(`${name}/`)) !== undefined;
  }

  /** The names of the secret tables, with that of the timers. */
  tables(): string[] {
    return withTimers([...new Set([...this.declared, ...this.stored()])]);
  }

  /** The parts of these ranges that are not secret, in the same order. */
  removeFrom(ranges: Range[]): Range[] {
    let rest = ranges;
    for (const { start, end } of this.prefixes().map(withPrefix)) {
      rest = rest
        .flatMap((range) => [
          intersect(range, { ...range, end: start }),
          intersect(range, { ...range, start: end }),
        ])
        .filter(hasKeys);
    }
    return rest;
  }

  /** The value that the leader has to store at `ownKeys.secrets`. Null: it is up to date. */
  update(): Uint8Array | null {
    const { declared, released } = this;
    if (declared.length + released.length === 0) return null;
    const stored = this.stored();
    const kept = stored.filter((name) => !released.includes(name));
    const added = declared.filter((name) => !stored.includes(name));
    const isSame = added.length === 0 && kept.length === stored.length;
    return isSame ? null : plainValues.encode([...kept, ...added]);
  }

  private prefixes(): Key[] {
    const names = [...new Set([...this.declared, ...this.stored()])];
    return names.length === 0 ? [] : [...names.map((name) => `${name}/`), '$', '#'];
  }

  private stored(): readonly string[] {
    const record = this.isCurrent ? undefined : this.readNames();
    if (record === undefined) return this.lastStored;
    this.isCurrent = true;
    return (this.lastStored = decodeNames(record && valueOf(record)));
  }
}

export function withTimers(secretTables: readonly string[]): string[] {
  return secretTables.length === 0 ? [] : [...secretTables, timersTable];
}

function decodeNames(value: Uint8Array | null): string[] {
  return value === null ? [] : (plainValues.decode(value) as string[]);
}

function hasKeys({ start, end }: Range): boolean {
  return start < end;
}
