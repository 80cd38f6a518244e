/** Users who edit a board, change each other's roles, and open and close their pages. */
import { defer, EMPTY, repeat, timer } from 'rxjs';
import { Refused } from '../../../adapters/data/app/wire/errors.js';
import { BoardModel } from './board-model.js';
import { BoardPage, queryNames } from './board-page.js';
import type { Account, Item } from './board-program.js';
import type { Cluster } from './cluster.js';
import type { User } from './workload.js';

export const accounts: readonly Account[] = [
  { id: 'cy', team: 'red' },
  { id: 'di', team: 'red' },
  { id: 'ed', team: 'blue' },
];

/** A page with this many notes is split. */
const burstSize = 40;
/** Bounds the growth of the board during a long fault. */
const maxPending = 12;

export class Board {
  readonly model = new BoardModel();
  /** What has not occurred yet. */
  readonly missing = new Set([
    'a patch',
    'a shared run',
    'a split',
    'a merge',
    'a late subscriber',
    'a refused insert',
    'a revocation',
  ]);
  readonly hold;
  /** The users make only short pauses. */
  isBusy = false;
  isOpen = true;
  private pages: BoardPage[] = [];
  private pending = 0;
  private readonly runs = new Map<number, Account>();

  /** `check`: runs its argument once the model has a state. */
  constructor(
    private readonly cluster: Cluster,
    readonly check: (check: () => void) => void,
    private readonly isExcused: (message: string) => boolean,
  ) {
    this.hold = cluster.hold.bind(cluster);
  }

  /** All pages begin at the same node, so that they can share. */
  connect(urlsOf: (user: string) => string[]): User {
    const { cluster } = this;
    const { random } = cluster;
    const open = (user: Account): BoardPage => new BoardPage(this, user, urlsOf(user.id));
    this.pages = accounts.map(open);
    this.pending = 0;
    const action$ = defer(() => {
      if (!this.isOpen || !cluster.hasClients) return EMPTY;
      const page = random.pick(this.pages) as BoardPage;
      if (random.chance(0.02)) page.close();
      else if (random.chance(0.4)) this.browse(page);
      else if (this.pending < maxPending) void this.settle(page, this.edit(page));
      this.pages = this.pages.map((each) => (each.isClosed ? open(each.user) : each));
      return EMPTY;
    });
    const delay = () => timer(random.below(random.oneOf(20, 20, this.isBusy ? 200 : 2000)));
    return {
      load$: action$.pipe(repeat({ delay })),
      isSettled: () => Promise.resolve(this.isSettled()),
    };
  }

  onRun(run: number, user: Account): void {
    if ((this.runs.get(run) ?? user) !== user) this.missing.delete('a shared run');
    this.runs.set(run, user);
  }

  /** Exactly the subscribed pages must have records of presence: first open, and then closed. */
  private isSettled(): boolean {
    const { roles, visits } = this.model.newest;
    const { pages } = this;
    const wanted = pages.flatMap(({ user, visitText }) => (user.id in roles && visitText) || []);
    const got = visits.map(([, text]) => text).sort();
    this.cluster.note(`present: ${got.join()}; subscribed: ${wanted.join()}`);
    if (this.pending > 0 || got.join() !== wanted.join()) return false;
    if (pages.length === 0) return true;
    if (pages.every((page) => page.isSettled)) for (const page of pages.splice(0)) page.close();
    return false;
  }

  private browse(page: BoardPage): void {
    const { random } = this.cluster;
    random.oneOf(
      () => page.more(),
      () => page.watch(random.pick(queryNames) ?? 'all', random.below(2)),
      // Without its costly queries, the page has the queue of the cheap ones.
      () => page.unwatch(random.oneOf('ofRole', 'ofTeam')),
      () => page.watch(random.oneOf('ofRole', 'ofTeam'), 1),
      () => page.visit(random.chance(0.2) ? null : `${random.below(1000)}`),
    )();
  }

  private edit(page: BoardPage): Promise<unknown> {
    const { random } = this.cluster;
    const { setRole, put, remove } = page.api.command.board;
    const { notes, roles } = this.model.newest;
    const rank = random.below(5);
    const item = (key = random.below(2 ** 32).toString(36)): Item => [
      key,
      { rank, team: random.oneOf('red', 'blue') },
    ];
    const some = (share: number): string[] =>
      notes.filter(() => random.chance(share)).map(([key]) => key);
    const outsider = random.pick(accounts.filter(({ id }) => !(id in roles)));
    if (outsider && random.chance(0.5)) return setRole([outsider.id, 'writer']);
    if (notes.length >= burstSize && random.chance(0.3)) return remove(some(0.9));
    if (random.chance(0.4)) return page.add(item());
    if (notes.length < burstSize && random.chance(0.12)) {
      const [prefix] = item();
      return put(Array.from({ length: burstSize }, (_, at) => item(`${prefix}${at}`)));
    }
    return random.oneOf(
      () => put(some(0.2).map((key) => item(key))),
      () => remove(some(0.15)),
      () => setRole([random.pick(accounts)?.id ?? '', random.oneOf(null, 'writer', 'reader')]),
    )();
  }

  private async settle(page: BoardPage, command: Promise<unknown>): Promise<void> {
    this.pending += 1;
    await command.catch((error: unknown) => {
      const text = `a command of ${page.user.id} fails with ${String(error)}`;
      if (error instanceof Refused) this.missing.delete('a refused insert');
      else this.hold(page.isClosed || this.isExcused(text), text);
    });
    this.pending -= 1;
  }
}
