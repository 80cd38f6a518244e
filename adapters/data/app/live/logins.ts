/** Tells each login when a record that it has read on this node changes. */
import type { Subscriber } from 'rxjs';
import { merge, Observable } from 'rxjs';
import type { ReadOptions } from '../../../node/replica/internal.js';
import type { Key } from '../../store/internal.js';
import { isBookkeeping } from '../data/layout.js';
import type { Reader, Reads } from '../data/reader.js';
import type { Runtime } from '../run/runtime.js';
import { Dependencies } from './dependencies.js';
import type { LoginRun } from './login-run.js';
import { currentRun, runsOfRequests } from './login-run.js';

export interface AppReadOptions extends ReadOptions {
  /**
   * The request that `authenticate` has got. A login follows its reads without this option. Give
   * it if the read runs outside of the async context of `authenticate`, as in a shared queue.
   *
   *     node.read((db) => db.sessions.get(tokenOf(request)), { forLogin: request })
   */
  readonly forLogin?: object;
}

/** The adapter of Better Auth reads outside of the scope of its run. */
export interface AdapterReadOptions extends AppReadOptions {
  readonly adapterRead?: { readonly run: LoginRun } | undefined;
}

export class Logins {
  private readonly dependencies = new Dependencies<Subscriber<void>>();
  private readonly deletions = new Dependencies<Subscriber<void>>();
  private readonly readers = new Set<Subscriber<void>>();

  constructor(runtime: Runtime, ended$: Observable<void>) {
    const { store } = runtime.state;
    const notify = (reader: Subscriber<void>): void => reader.next();
    store.commit$.subscribe(({ changes }) => {
      if (this.readers.size === 0) return;
      for (const { key, value } of changes) {
        if (!isBookkeeping(key)) this.dependencies.forReadersOf(key, notify);
        if (value === null) this.deletions.forReadersOf(key, notify);
      }
    });
    // A snapshot skips commits.
    merge(store.dropped$, ended$).subscribe(() => this.readers.forEach(notify));
  }

  /** For a read that begins now. Call the result before this node applies anything after it. */
  followerOf(how: AdapterReadOptions | undefined): ((reader: Reader) => void) | undefined {
    const { forLogin, adapterRead } = how ?? {};
    const asked = forLogin && runsOfRequests.get(forLogin);
    const run = adapterRead?.run ?? asked ?? currentRun();
    if (!run?.isRunning) return undefined;
    run.hasNamedReads ||= run === asked;
    return (reader) => {
      // The adapter counts the entries of indexes only to choose one of them.
      const unused = new Set(adapterRead && reader.countedEntries);
      const ranges = reader.ranges.filter((range) => !unused.has(range));
      run.follow(this.changesOf({ keys: reader.keys, ranges }), !!(adapterRead ?? asked));
    };
  }

  changesOf(reads: Reads): Observable<void> {
    return this.watch(this.dependencies, reads);
  }

  deletionsOf(keys: readonly Key[]): Observable<void> {
    return this.watch(this.deletions, { keys, ranges: [] });
  }

  private watch(dependencies: Dependencies<Subscriber<void>>, reads: Reads): Observable<void> {
    return new Observable((reader) => {
      this.readers.add(reader);
      dependencies.add(reader, reads);
      return () => {
        this.readers.delete(reader);
        dependencies.remove(reader, reads);
      };
    });
  }
}
