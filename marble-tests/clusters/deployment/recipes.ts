/** Uses each recipe on each node, and checks what the outside world sees of them. */
import type { Observable } from 'rxjs';
import { defer, EMPTY, exhaustMap, interval, map, merge, repeat, tap, timer } from 'rxjs';
import type {
  ReplicaPart,
  SliceCommand,
  SlicesState,
} from '../../../adapters/node/recipes/index.js';
import {
  effects,
  jobs,
  liveSettings,
  locks,
  rateLease,
  rates,
  runOnce,
  settings,
  slice,
  slices,
  whileLeader,
  whileLocked,
  withEffects,
} from '../../../adapters/node/recipes/index.js';

const lastOrder = {
  initialState: 0,
  reducer: (_: number, order: number) => ({ state: order, result: null }),
};
const parts = { locks, jobs, rates, settings, orders: withEffects(lastOrder, () => true) };

export const recipes = slices(parts);
export type RecipesState = SlicesState<typeof parts>;
export type RecipesCommand = SliceCommand<keyof typeof parts>;
type Node = ReplicaPart<RecipesState, RecipesCommand, unknown>;

export class RecipeUsers {
  /** The highest fencing token of the lock. */
  token = 0;
  private lastId = 0;
  /** The highest term before the last restore or recovery. */
  private earlierTerm = 0;
  private readonly leaders = new Map<number, Node>();
  private readonly effectKeys = new Map<number, string>();
  private readonly firings = new Set<number>();

  constructor(private readonly hold: (condition: boolean, rule: string) => void) {}

  /** A restore can lose the marks of jobs, but no fencing number may come again. */
  onRestore(): void {
    this.earlierTerm = Math.max(0, ...this.leaders.keys());
    this.firings.clear();
  }

  use(node: Node): Observable<unknown> {
    return merge(
      this.lead(node),
      this.lock(node),
      this.runEffects(node),
      this.runJob(node),
      this.send(node),
    );
  }

  private lead(node: Node): Observable<unknown> {
    return whileLeader(node, ({ term }) => {
      this.hold(term > this.earlierTerm, `the term ${term} follows ${this.earlierTerm}`);
      this.hold((this.leaders.get(term) ?? node) === node, `the term ${term} has two leaders`);
      this.leaders.set(term, node);
      return EMPTY;
    });
  }

  private lock(node: Node): Observable<unknown> {
    const part = slice(node, parts, 'locks');
    return defer(() => {
      const before = this.token;
      const work = ({ token }: { readonly token: number }): Observable<unknown> => {
        this.hold(token > before, `the fencing token ${token} follows ${before}`);
        this.token = Math.max(this.token, token);
        return timer(50);
      };
      return whileLocked(part, 'lock', work, { owner: `${(this.lastId += 1)}`, leaseMs: 1500 });
    }).pipe(repeat({ delay: 1000 }));
  }

  private runEffects(node: Node): Observable<unknown> {
    return effects(
      slice(node, parts, 'orders'),
      tap(({ command: order, at }) => {
        const key = `${at.index}.${at.offset}`;
        this.hold(
          (this.effectKeys.get(order) ?? key) === key,
          `the effect ${order} runs with a second key`,
        );
        this.effectKeys.set(order, key);
      }),
    );
  }

  private runJob(node: Node): Observable<unknown> {
    const second$ = timer(0, 1000).pipe(map(() => Math.floor(Date.now() / 1000)));
    return runOnce(slice(node, parts, 'jobs'), 'job', second$, (firing) => {
      this.hold(!this.firings.has(firing), `the job ${firing} runs twice`);
      this.firings.add(firing);
      return EMPTY;
    });
  }

  private send(node: Node): Observable<unknown> {
    const orders = slice(node, parts, 'orders');
    const live = liveSettings(slice(node, parts, 'settings'), { last: 0 });
    const takePermit = rateLease(slice(node, parts, 'rates'), {
      key: 'key',
      limit: 5,
      windowMs: 2000,
    });
    return interval(700).pipe(
      map(() => (this.lastId += 1)),
      exhaustMap((id) =>
        Promise.allSettled([
          orders.dispatch({ type: 'do', command: id }),
          live.set('last', id),
          takePermit(),
        ]),
      ),
    );
  }
}
