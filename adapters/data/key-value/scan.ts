/** Sends the keys with a prefix as they were at one revision, for an export. */
import { firstValueFrom, timer } from 'rxjs';
import type { LogIndex } from '../../../lib/index.js';
import { currentScheduler } from '../../clock/internal.js';
import type { ChangeEncoding, ChangeSource } from '../../node/replica/internal.js';
import { streamChanges } from '../../node/replica/internal.js';
import type {
  Range,
  Store,
  StoredEntry,
  StoredRecord,
  TransactionAnswer,
} from '../store/internal.js';
import { FrozenRange, keyBytesOf, revisionAt, revisionOf, valueOf } from '../store/internal.js';
import { maxKeptBytes } from './watch.js';

type ScanPage = Extract<TransactionAnswer, { readonly type: 'committed' }>;

const keysPerPage = 2000;

/**
 * Yields the pages as answers to a `list`, after the node has confirmed that it is up to date.
 */
export async function* scanKeys(
  range: Range,
  store: Store,
  node: ChangeSource,
  signal: AbortSignal,
): AsyncGenerator<ScanPage> {
  const encoding: ChangeEncoding<ScanPage> = {
    first: () => null,
    current: () => store.loaded && frozenPages(range, store, node),
    changes: () => null,
    idle: () => null,
  };
  for await (const page of streamChanges(node, encoding, -1, signal)) {
    yield page;
    if (page.results[0]?.hasMore !== true) return;
  }
}

async function* frozenPages(
  range: Range,
  { keyspace, now }: Store,
  { appliedIndex }: ChangeSource,
): AsyncGenerator<ScanPage, LogIndex> {
  const scheduler = currentScheduler();
  const frozen = new FrozenRange(keyspace.keys, range, maxKeptBytes);
  const entryOf = (record: StoredRecord): StoredEntry => {
    const deadline = keyspace.deadlineOf(record);
    // A negative deadline is the id of a lease that has ended since the scan began.
    const expiresAt = deadline < 0 ? now() : deadline;
    const [key, value] = [keyBytesOf(record), valueOf(record)];
    return { key, value, revision: revisionOf(record), expiresAt };
  };
  try {
    while (!frozen.isRead) {
      const entries = frozen.next(keysPerPage).map((record) => entryOf(record.slice()));
      const results = [{ count: entries.length, hasMore: !frozen.isRead, entries }];
      yield { type: 'committed', revision: revisionAt(appliedIndex), results };
      await firstValueFrom(timer(0, scheduler));
    }
  } finally {
    frozen.release();
  }
  return appliedIndex;
}
