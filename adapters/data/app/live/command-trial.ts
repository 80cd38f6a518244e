/** Runs a command on the applied state of this node, and stores nothing. */
import type { Key, Range, StoredRecord } from '../../store/internal.js';
import { keyOf } from '../../store/internal.js';
import { decodeRecord } from '../data/app-state.js';
import { isIndexKey, textOfKey } from '../data/layout.js';
import type { EntryFilter, Reads } from '../data/reader.js';
import { runCommand } from '../leader/commands/context.js';
import { plainTable } from '../leader/triggers/dependents.js';
import { Draft } from '../leader/draft.js';
import { PendingWrites } from '../leader/pending-writes.js';
import type { Caller } from '../model/users.js';
import { plainValues, reachable } from '../model/users.js';
import { Statistics } from '../run/statistics.js';
import { parseJson, strictJson } from '../wire/json.js';
import type { SessionHost } from './session.js';

export interface TriedCommand {
  readonly caller: Caller;
  readonly name: string;
  readonly input: Uint8Array;
}

export interface Answer {
  readonly kind: 'value' | 'nothing' | 'error';
  readonly value?: unknown;
  /** The records that the call has read, as it leaves them. Undefined: there is none. */
  readonly records: ReadonlyMap<Key, unknown>;
}

export interface RecordChange {
  readonly key: Key;
  readonly before: unknown;
  readonly after: unknown;
}

type Host = Pick<SessionHost, 'runtime' | 'scheduler'>;

/** Also notes the records that it lists, and those that a write reads, as `patch` does. */
class TrialDraft extends Draft {
  declare now: number;

  override peek(key: Key): StoredRecord | null {
    this.keys.push(key);
    return super.peek(key);
  }

  override list(
    range: Range,
    isReversed: boolean,
    limit: number,
    filter?: EntryFilter,
  ): StoredRecord[] {
    const records = super.list(range, isReversed, limit, filter);
    for (const record of records) if (isOfTable(keyOf(record))) this.keys.push(keyOf(record));
    return records;
  }
}

/** Each call sees the writes of the earlier ones, until `reset`. */
export class Trial {
  private readonly draft: TrialDraft;
  /** A call was stopped by force, which may have left the draft torn. */
  private isStopped = false;

  private constructor(
    private readonly host: Host,
    private readonly command: TriedCommand,
  ) {
    const { app, state, runLimit } = host.runtime;
    const statistics = new Statistics(app, state.now);
    const reporting = { statistics, runLimit, clock: host.scheduler };
    this.draft = new TrialDraft(state, new PendingWrites(), state.now(), Infinity, reporting);
  }

  /** Null: the command has to wait for a migration, a new index or the data. */
  static run<T>(host: Host, command: TriedCommand, work: (trial: Trial) => T): T | null {
    const trial = new Trial(host, command);
    const result = host.runtime.state.tryRead(() => work(trial)) ?? null;
    trial.draft.isClosed = true;
    return trial.draft.awaited === null ? result : null;
  }

  get reads(): Reads {
    return { keys: this.draft.keys, ranges: this.draft.ranges };
  }

  /** What the calls have changed in the app's tables. */
  get changes(): RecordChange[] {
    return this.draft
      .changesAfter(0)
      .filter(({ key }) => isOfTable(key))
      .map(({ key, before, after }) => ({
        key,
        before: decodeRecord(before),
        after: decodeRecord(after),
      }));
  }

  call(now: number): Answer {
    const { draft } = this;
    const { length } = draft.keys;
    draft.now = now;
    let answer: Omit<Answer, 'records'> = { kind: 'error' };
    const { runLimit } = this.host.runtime;
    const run = (): void => void (answer = this.answer());
    this.isStopped ||= runLimit.watch(`command ${this.command.name}`, run) !== null;
    const keys = draft.keys.slice(length).filter(isOfTable);
    return { ...answer, records: new Map(keys.map((key) => [key, this.get(key)])) };
  }

  get(key: Key): unknown {
    return decodeRecord(this.draft.current(key));
  }

  /** Writes or deletes a record, without a schema, a unique index, a cascade or a trigger. */
  put(key: Key, record: unknown): void {
    if (this.isStopped) return;
    const slash = key.indexOf('/');
    const table = plainTable(this.draft, key.slice(0, slash), true);
    const id = textOfKey(key.slice(slash + 1));
    if (record === undefined) table.delete(id);
    else table.set(id, record);
  }

  reset(): void {
    if (!this.isStopped) this.draft.undo();
  }

  private answer(): Omit<Answer, 'records'> {
    const { draft } = this;
    const { caller, name, input } = this.command;
    const { app, limits, runLimit } = this.host.runtime;
    try {
      const call = {
        user: plainValues.decode(caller.encodedUser),
        input: plainValues.decode(input),
      };
      const code = (): unknown =>
        runCommand(app, draft, reachable(app, 'command', name, caller), call);
      const run = (): unknown => draft.run('a command', limits.recordsRead, code);
      const value = runLimit.run(`command ${name}`, draft, this.host.scheduler, run);
      const json = value ? strictJson(value, 'the result') : undefined;
      return json === undefined ? { kind: 'nothing' } : { kind: 'value', value: parseJson(json) };
    } catch {
      return { kind: 'error' };
    }
  }
}

function isOfTable(key: Key): boolean {
  return !isIndexKey(key) && !key.startsWith('$');
}
