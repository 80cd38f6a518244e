/** Runs a command on the applied state of this node, and stores nothing. */
import type { Key, StoredRecord } from '../../store/index.js';
import { NotLoaded } from '../data/app-state.js';
import { isIndexKey } from '../data/layout.js';
import type { Reads } from '../data/reader.js';
import { runCommand } from '../leader/context.js';
import { Draft } from '../leader/draft.js';
import { PendingWrites } from '../leader/pending-writes.js';
import type { Caller } from '../model/users.js';
import { plainValues, reachable } from '../model/users.js';
import { Statistics } from '../run/statistics.js';
import type { SessionHost } from './session.js';

export interface TriedCommand {
  readonly caller: Caller;
  readonly name: string;
  readonly input: Uint8Array;
}

type AnswerKind = 'value' | 'nothing' | 'error';

export interface Trial {
  readonly first: AnswerKind;
  /** The answer to a repetition, which sees the writes of the first call. */
  readonly second: AnswerKind;
  readonly isSingleUse: boolean;
  readonly reads: Reads;
  /** The keys of the records that it reads, except those that it uses up, such as a ticket. */
  readonly records: readonly Key[];
}

/** Also notes the records that a write reads, as `patch` does. */
class TrialDraft extends Draft {
  override peek(key: Key): StoredRecord | null {
    this.keys.push(key);
    return super.peek(key);
  }
}

/** Null: the command has to wait for a migration, a new index or the data. */
export function tryCommand(
  { runtime, scheduler }: Pick<SessionHost, 'runtime' | 'scheduler'>,
  { caller, name, input }: TriedCommand,
): Trial | null {
  const { app, state, limits, runLimit } = runtime;
  const reporting = { statistics: new Statistics(app, state.now), runLimit, clock: scheduler };
  const draft = new TrialDraft(state, new PendingWrites(), state.now(), Infinity, reporting);
  let isLoaded = true;
  const answer = (): AnswerKind => {
    try {
      const call = {
        user: plainValues.decode(caller.encodedUser),
        input: plainValues.decode(input),
      };
      const code = (): unknown =>
        runCommand(app, draft, reachable(app, 'command', name, caller), call);
      const run = (): unknown => draft.run('a command', limits.recordsRead, code);
      return runLimit.run(`command ${name}`, draft, scheduler, run) ? 'value' : 'nothing';
    } catch (error) {
      isLoaded &&= !(error instanceof NotLoaded);
      return 'error';
    }
  };
  let [first, second] = ['error', 'error'] as [AnswerKind, AnswerKind];
  runLimit.watch(`command ${name}`, () => {
    first = answer();
    second = answer();
  });
  draft.isClosed = true;
  if (!isLoaded || draft.awaited !== null) return null;
  const isSingleUse = first === 'value' && second !== 'value';
  const usedUp = new Set(
    draft.writes.filter(({ fields }) => isSingleUse || fields === null).map(({ key }) => key),
  );
  const records = draft.keys.filter(
    (key) => !usedUp.has(key) && !isIndexKey(key) && !key.startsWith('$'),
  );
  return { first, second, isSingleUse, reads: { keys: draft.keys, ranges: draft.ranges }, records };
}
