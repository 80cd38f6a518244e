/** Keeps the secret tables that a command has not asked for out of its output. */
import { timersTable } from '../../../data/app/internal.js';
import { toKey } from '../../../data/store/internal.js';
import type { JsonBytes } from '../../../data/key-value/server/internal.js';
import { jsonBytes } from '../../../data/key-value/server/internal.js';
import { printNote } from '../past/flags.js';

export interface SecretFlags {
  readonly secrets?: true;
}

export const secretsHelp = 'of an app: include the secret tables, such as those of a login';

/** In a list of secret tables, it stands for each table whose name begins with it. */
export const loginTables = 'auth.';

const advice = 'To get them, name them or add --secrets. A move of the app needs them.';

export class SecretFilter {
  private readonly leftOut = new Set<string>();

  private constructor(private readonly secretTables: readonly string[]) {}

  /** `prefixes`: those that the command reads. One with `TABLE/` names that table. */
  static async of(
    prefixes: readonly string[],
    { secrets }: SecretFlags,
    secretTables: () => Promise<readonly string[]>,
  ): Promise<SecretFilter> {
    const isAskedFor = secrets ?? prefixes.every((prefix) => prefix.includes('/'));
    return new SecretFilter(isAskedFor ? [] : await secretTables());
  }

  get hasLeftOut(): boolean {
    return this.leftOut.size > 0;
  }

  allows(table: string): boolean {
    const isOfLogin = this.secretTables.includes(loginTables) && table.startsWith(loginTables);
    if (!isOfLogin && !this.secretTables.includes(table)) return true;
    this.leftOut.add(table);
    return false;
  }

  /** For stored keys, `TABLE/KEY`. Those of rxraft have copies of secrets, as the timers do. */
  allowsKey(key: JsonBytes): boolean {
    if (this.secretTables.length === 0) return true;
    const text = typeof key === 'string' ? key : toKey(jsonBytes.encode(key));
    return this.allows(text.startsWith('$') ? timersTable : (text.split('/', 1)[0] ?? ''));
  }

  /** Prints what was left out, and how to get it. */
  report(remedy: string = advice): void {
    if (!this.hasLeftOut) return;
    printNote(`Left out the secret tables ${[...this.leftOut].join(', ')}. ${remedy}`);
  }
}
