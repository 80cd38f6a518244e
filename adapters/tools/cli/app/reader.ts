/** What the commands need to read the records of an app, from a cluster or from past data. */
import type {
  ExportedRows,
  ListOptions,
  Row,
  Rows,
  TableSummary,
} from '../../../data/app/admin/internal.js';
import type { ClientFlags } from '../shell/client-commands.js';
import type { Selection } from '../export/selection.js';
import { AdminClient } from './admin-client.js';
import type { Place } from './text.js';

/** A prefix is one of `TABLE/KEY`. A table that is not known rejects with an AppError. */
export interface RecordReader {
  tables(): Promise<readonly TableSummary[]>;
  get(place: Place): Promise<Row | null>;
  list(prefix: string, options: ListOptions): Promise<Rows>;
  /** The records of one revision, each table in the order of its keys, and then an empty page. */
  export(selection: Selection): AsyncIterable<ExportedRows>;
  /** Those that an export can contain. */
  secretTables(): Promise<readonly string[]>;
  tablesWithTriggers(): Promise<readonly string[]>;
}

export interface ReadFlags extends ClientFlags {
  readonly stale?: true;
}

export function liveRecords(
  flags: ReadFlags,
  client: AdminClient = new AdminClient(flags),
): RecordReader {
  const consistency = flags.stale ? 'stale' : 'linearizable';
  return {
    tables: () => client.ask({ type: 'tables' }),
    get: ({ table, key }) => client.ask({ type: 'get', table, key, consistency }),
    list: (prefix, options) => client.ask({ ...options, type: 'list', prefix, consistency }),
    export: (selection) => client.export(selection),
    secretTables: () => client.ask({ type: 'secretTables' }),
    tablesWithTriggers: async () =>
      (await client.ask({ type: 'tables' })).flatMap(({ name, triggers }) =>
        triggers ? name : [],
      ),
  };
}
