/** Checks that no transaction between a hold and its end runs a timer, claims a task, or fires. */
import { decodeRecord } from '../../../adapters/data/app/data/app-state.js';
import { ownKeys, timersTable } from '../../../adapters/data/app/data/layout.js';
import type { Timer } from '../../../adapters/data/app/leader/commands/context.js';
import { keyOf, revisionOf, withPrefix } from '../../../adapters/data/store/internal.js';
import type { Store } from '../../../adapters/data/store/store.js';
import type { Cluster } from './cluster.js';
import type { Process } from './system.js';

export class HoldModel {
  /** The process that has applied the current hold first. Null: the data has no hold. */
  holder: Process | null = null;
  /** Of that process, at the last hold. */
  term = 0;
  /** How often the cron has run. */
  firings = 0;
  private revision = 0;
  private holdRevision = 0;
  private begun = new Set<string>();

  constructor(private readonly cluster: Cluster) {}

  onApplied(store: Store): void {
    const { cluster } = this;
    if (store.revision <= this.revision) return;
    this.revision = store.revision;
    this.firings = Number(decodeRecord(store.keys.get('runs/firings')) ?? 0);
    const record = store.keys.get(ownKeys.hold);
    if (record === null) return void (this.holder = null);
    const begun = new Set(begunIn(store));
    if (revisionOf(record) === this.holdRevision) {
      const added = [...begun].filter((each) => !this.begun.has(each));
      cluster.hold(added.length === 0, `a transaction after a hold has ${added.join(', ')}`);
    } else {
      this.holdRevision = revisionOf(record);
      this.holder = cluster.system.current;
      this.term = currentTerm(cluster);
    }
    this.begun = begun;
  }
}

/** Of the node whose code runs. */
export function currentTerm({ members, system }: Cluster): number {
  return members.find(({ process }) => process === system.current)?.status?.term ?? 0;
}

function* begunIn({ keys }: Store): Generator<string> {
  for (const record of keys.scan(withPrefix('runs/'))) {
    yield `${keyOf(record)} at ${String(decodeRecord(record))}`;
  }
  for (const record of keys.scan(withPrefix(`${timersTable}/`))) {
    const { attempts, cronTime } = decodeRecord(record) as Timer;
    if (attempts > 0 || cronTime !== undefined) yield `attempt ${attempts} of ${keyOf(record)}`;
  }
}
