/**
 * Matches the columns of a CSV file with the fields and options that differ from them only in
 * letter case. The import uses the match only for a file that it would refuse as written: `NOTE`
 * can also be an unknown field to keep, and `ID` a key that the record does not store.
 */
import { InputError } from '../shell/input.js';
import type { RowFlags } from './row-flags.js';
import { quoted } from './scalars.js';
import type { Shape } from './shape.js';

export function foldCase(name: string): string {
  return name.toUpperCase();
}

/** The columns that an option names. A field of the schema is no misspelling, and is left out. */
export function optionColumns({ ignore = [], types, rename }: RowFlags, shape: Shape): string[] {
  const names = [...ignore, ...(types?.keys() ?? []), ...(rename?.keys() ?? [])];
  return names.filter((name) => !shape.names.has(name));
}

export class CaseMatch {
  /** Unless it is matched, the header lacks the key, a needed field or the column of an option. */
  readonly isNeeded: boolean;
  /** The columns that are unknown fields as written, but not after the match. */
  readonly unknownColumns: readonly string[];
  private readonly matched: RowFlags;
  private readonly columns: ReadonlyMap<string, readonly string[]>;
  /** The columns that a name in another case has matched. */
  private readonly found = new Set<string>();
  private ambiguity: string | undefined;

  constructor(header: readonly string[], flags: RowFlags, shape: Shape) {
    this.columns = byFoldedName(header);
    const key = this.columnOf(flags.key);
    const ignore = flags.ignore?.map((name) => this.columnOf(name)) ?? [];
    const types = this.byColumn(flags.types);
    const rename = this.byColumn(flags.rename);
    const stored = header.filter((column) => !ignore.includes(column));
    this.addFields(rename, stored, shape);
    this.matched = { ...flags, key, ignore, types, rename };

    const fieldsOf = (options: RowFlags): string[] =>
      header
        .filter((column) => !options.ignore?.includes(column))
        .map((column) => options.rename?.get(column) ?? column);
    const [before, after] = [fieldsOf(flags), fieldsOf(this.matched)];
    this.isNeeded =
      key !== flags.key ||
      optionColumns(flags, shape).some((name) => this.columnOf(name) !== name) ||
      shape.neededFields.some((field) => !before.includes(field) && after.includes(field));
    this.unknownColumns = [...this.found].filter(
      (column) => shape.field(column).isUndeclared && !flags.rename?.has(column),
    );
  }

  /** Names the columns as the file does, and renames them to their fields. Throws an InputError. */
  flags(): RowFlags {
    if (this.ambiguity === undefined) return this.matched;
    throw new InputError(this.ambiguity);
  }

  /** A name stays if the header has it, or has no match for it. */
  private columnOf(name: string): string {
    const columns = this.columns.get(foldCase(name)) ?? [];
    if (columns.includes(name)) return name;
    for (const column of columns) this.found.add(column);
    this.requireOne(name, 'columns', columns, 'write the option as the file does');
    return columns[0] ?? name;
  }

  private byColumn(pairs: ReadonlyMap<string, string> = new Map()): Map<string, string> {
    const names = [...pairs.keys()];
    const byColumn = new Map<string, string>();
    for (const [name, value] of pairs) {
      const column = this.columnOf(name);
      const rivals = names.filter((each) => this.columnOf(each) === column);
      this.requireOne(column, 'options for', rivals, 'name each column once');
      byColumn.set(column, value);
    }
    return byColumn;
  }

  /** Renames each unknown column to its field, unless another column has that name. */
  private addFields(rename: Map<string, string>, columns: readonly string[], shape: Shape): void {
    const taken = new Set(columns.map((column) => rename.get(column) ?? column));
    const unknown = byFoldedName(
      columns.filter((column) => !rename.has(column) && !shape.names.has(column)),
    );
    for (const [folded, fields] of byFoldedName(shape.names)) {
      const field = fields.find((each) => !taken.has(each));
      const matches = unknown.get(folded) ?? [];
      if (field === undefined) continue;
      this.requireOne(field, 'columns', matches, 'choose one with --rename or --ignore');
      for (const column of matches) {
        this.requireOne(column, 'fields', fields, 'choose one with --rename');
        this.found.add(column);
        rename.set(column, field);
      }
    }
  }

  private requireOne(name: string, kind: string, matches: readonly string[], remedy: string): void {
    if (matches.length <= 1) return;
    const list = matches.slice(0, 20).map(quoted).join(', ');
    const cause = `${quoted(name)} matches the ${kind} ${list}, which differ only in letter case`;
    this.ambiguity ??= `${cause}: ${remedy}`;
  }
}

function byFoldedName(names: Iterable<string>): Map<string, string[]> {
  const groups = new Map<string, string[]>();
  for (const name of new Set(names)) {
    const group = groups.get(foldCase(name)) ?? [];
    group.push(name);
    groups.set(foldCase(name), group);
  }
  return groups;
}
