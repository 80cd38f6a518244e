/** The thread that writes to SQLite. A commit or a sync on the node's thread would block it. */
import { Worker } from 'node:worker_threads';
import type { PageBatch } from '../page-file.js';

export interface Opening {
  readonly path: string;
  /** What SQLite opens: the path, or a URI for it. */
  readonly location: string;
  /** A call fails as busy if another connection hinders it for this long. */
  readonly lockWaitMs: number;
  /** Above this size, a write first empties SQLite's own log, and so waits for its readers. */
  readonly walBytes: number;
}

interface Arguments {
  readonly open: Opening;
  readonly write: PageBatch;
  readonly close: null;
}

interface Reply {
  readonly value?: unknown;
  readonly error?: { readonly message: string; readonly errcode?: number };
}

/** As text, so that it survives bundlers. `shrink` returns free pages to the system, in steps. */
const threadSource = `
  const { parentPort } = require('node:worker_threads');
  const { DatabaseSync } = require('node:sqlite');
  const { statSync } = require('node:fs');
  let db, sql, shrinking, opening;
  const pragma = (name) => db.prepare('pragma ' + name).get()[name];
  const isSparse = () => pragma('freelist_count') > 64 + pragma('page_count') / 16;
  const shrink = () => {
    shrinking = undefined;
    try {
      if (!isSparse()) return;
      db.exec('pragma incremental_vacuum(1024)');
      if (isSparse()) shrinking = setTimeout(shrink, 50);
      else db.exec('pragma wal_checkpoint(truncate)');
    } catch {
      // The file stays as it was. A write reports a fault that lasts.
    }
  };
  const limitWal = () => {
    const size = statSync(opening.path + '-wal', { throwIfNoEntry: false })?.size ?? 0;
    if (size <= opening.walBytes) return;
    if (!db.prepare('pragma wal_checkpoint(truncate)').get().busy) return;
    throw Object.assign(new Error('a read does not end'), { errcode: 5 });
  };
  const methods = {
    open(given) {
      opening = given;
      db = new DatabaseSync(opening.location);
      // The first read takes the lock of the file. It does not wait for an exclusive one.
      if (opening.location !== opening.path) pragma('schema_version');
      db.exec(\`
        pragma busy_timeout = \${opening.lockWaitMs};
        pragma page_size = 4096;
        pragma auto_vacuum = incremental;
        pragma journal_mode = wal;
        pragma synchronous = full;
        pragma checkpoint_fullfsync = on;
        pragma journal_size_limit = ${32 << 20};
        pragma cache_size = -8192;
        create table if not exists pages (id integer primary key, bytes blob);
        create table if not exists retired (id integer primary key);
      \`);
      sql = {
        put: db.prepare(
          'insert into pages values (?, ?) on conflict do update set bytes = excluded.bytes',
        ),
        retire: db.prepare('insert or ignore into retired values (?)'),
        free: db.prepare('delete from pages where id = ?'),
        unlist: db.prepare('delete from retired where id = ?'),
      };
      return JSON.parse(db.prepare('select json_group_array(id) as ids from retired').get().ids);
    },
    write({ pages, retired, freed }) {
      limitWal();
      db.exec('begin immediate');
      for (const [id, bytes] of pages) sql.put.run(id, bytes);
      for (const id of retired) sql.retire.run(id);
      for (const id of freed) {
        sql.free.run(id);
        sql.unlist.run(id);
      }
      db.exec('commit');
      // Frees the buffers now: this thread makes too little garbage for timely collections.
      for (const { buffer } of pages.values()) if (buffer.byteLength > 0) buffer.transfer(0);
      shrinking ??= setTimeout(shrink, 50);
    },
    close() {
      clearTimeout(shrinking);
      db?.close();
      db = undefined;
    },
  };
  parentPort.on('message', ([name, argument]) => {
    try {
      parentPort.postMessage({ value: methods[name](argument) });
    } catch ({ message, errcode }) {
      parentPort.postMessage({ error: { message, errcode } });
    }
  });
`;

export class SqliteWriter {
  private readonly thread = new Worker(threadSource, {
    eval: true,
    execArgv: [],
    env: { NODE_NO_WARNINGS: '1' },
  });
  private onReply: ((reply: Reply) => void) | null = null;
  private ending: Reply | null = null;

  constructor() {
    const end = (message: string): void => {
      // The code of SQLite for a failed write.
      this.ending ??= { error: { message, errcode: 10 } };
      this.onReply?.(this.ending);
    };
    this.thread.on('message', (reply: Reply) => this.onReply?.(reply));
    this.thread.on('error', ({ message }: Error) => end(message));
    this.thread.on('exit', () => end('the writing thread has ended'));
  }

  /** One call at a time. Rejects with an error that has the `errcode` of SQLite. */
  async call<Name extends keyof Arguments>(
    name: Name,
    argument: Arguments[Name],
    buffers: readonly ArrayBuffer[] = [],
  ): Promise<unknown> {
    const { value, error } = await new Promise<Reply>((resolve) => {
      if (this.ending !== null) return resolve(this.ending);
      this.onReply = resolve;
      this.thread.postMessage([name, argument], buffers);
    });
    if (error !== undefined) throw Object.assign(new Error(error.message), error);
    return value;
  }

  /** Never rejects: the next start checks the file. */
  async close(): Promise<void> {
    await this.call('close', null).catch(() => undefined);
    await this.thread.terminate();
  }
}
