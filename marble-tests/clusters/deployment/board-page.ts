/** A page of the board. It checks each value that it emits, and all values after each step. */
import type { Observable } from 'rxjs';
import { defer, finalize, map, retry, Subscription, tap, timer } from 'rxjs';
import type { AppClient } from '../../../adapters/data/app/client/connect.js';
import { connect, optimistic, paged, Refused } from '../../../adapters/data/app/client/connect.js';
import type { SubscribeFrame } from '../../../adapters/data/app/wire/frames.js';
import type { Seats } from './app-program.js';
import type { BoardState } from './board-model.js';
import { answers } from './board-model.js';
import type { Account, Item } from './board-program.js';
import type { Board } from './board-workload.js';
import type { Tap } from './tapped-socket.js';
import { tappedSocket } from './tapped-socket.js';

type Name = keyof typeof answers;
type Value = object & { readonly items?: readonly Item[] };

interface Shown {
  readonly name: Name;
  readonly value: Value;
  /** It must show all that was committed before its subscription. 0: it began offline. */
  readonly begin: number;
}

export const queryNames = Object.keys(answers) as Name[];

/** The note of an optimistic insert. */
const predicted = { rank: -1, team: '' };
const isReal = ([, { rank }]: Item): boolean => rank !== predicted.rank;

export class BoardPage {
  readonly api: AppClient<Seats>;
  /** The record of its presence. Null: it does not subscribe. */
  visitText: string | null = null;
  /** Of the last step with a value. */
  private revision = 0;
  private isOffline = false;
  private readonly open = new Subscription();
  private visiting = Subscription.EMPTY;
  private readonly watching = new Map<Name, Subscription[]>();
  private readonly lists = new Set<{ more(): void }>();
  private readonly shown = new Map<object, Shown>();
  /** The keys of pending inserts. */
  private readonly pending = new Set<string>();
  /** Those that a list has lacked before they were committed. They must fail. */
  private readonly withdrawn = new Set<string>();

  constructor(
    private readonly board: Board,
    readonly user: Account,
    urls: readonly string[],
  ) {
    const webSocket = tappedSocket(() => this.newTap());
    this.api = connect<Seats>(urls, { timeoutMs: 1_800_000, webSocket });
    this.open.add(() => this.api.close());
    this.api.status$.subscribe(({ type }) => (this.isOffline = type === 'reconnecting'));
    for (const name of queryNames) this.watch(name, 0);
    this.visit('new');
  }

  get isClosed(): boolean {
    return this.open.closed;
  }

  /** Whether each subscription shows the newest state, and no optimistic note. */
  get isSettled(): boolean {
    const { newest } = this.board.model;
    const count = this.user.id in newest.roles ? [...this.watching.values()].flat().length : 0;
    const isFinal = ({ name, value }: Shown): boolean =>
      JSON.stringify(value) === this.answer(name, newest, value.items?.length ?? 0);
    return this.shown.size === count && [...this.shown.values()].every(isFinal);
  }

  close(): void {
    this.visitText = null;
    this.open.unsubscribe();
  }

  more(): void {
    for (const list of this.lists) list.more();
  }

  /** Adds a subscription, and keeps this many of the equal ones. */
  watch(name: Name, kept: number): void {
    const checked$ = defer(() => {
      const own = { name, begin: this.board.model.newest.revision };
      return this.valuesOf(name).pipe(
        tap((value) => {
          if (this.isOffline && !this.shown.has(own)) own.begin = 0;
          this.shown.set(own, { ...own, value });
          this.check({ ...own, value });
        }),
        tap({ error: () => this.shown.has(own) && this.board.missing.delete('a revocation') }),
        finalize(() => this.shown.delete(own)),
      );
    });
    const all = [this.keep(checked$), ...(this.watching.get(name) ?? [])];
    for (const old of all.splice(1 + kept)) old.unsubscribe();
    this.watching.set(name, all);
  }

  unwatch(name: Name): void {
    for (const each of this.watching.get(name)?.splice(0) ?? []) each.unsubscribe();
  }

  visit(text: string | null): void {
    this.visiting.unsubscribe();
    this.visitText = text && `${this.user.id} ${text}`;
    if (text !== null) this.visiting = this.keep(this.api.query.board.visit(text));
  }

  async add(item: Item): Promise<void> {
    const { command, query } = this.api;
    const [key] = item;
    const add = optimistic(command.board.add, (view) => {
      const append = <List extends { items: Item[] }>(list: List): List => ({
        ...list,
        items: [...list.items, [key, predicted]],
      });
      view.update(query.board.all, undefined, append);
      view.update(query.board.down, undefined, append);
    });
    this.pending.add(key);
    try {
      const result = add(item);
      this.checkAll();
      await result;
      this.board.hold(!this.withdrawn.has(key), `the optimistic note ${key} was missing`);
      this.checkAll();
    } finally {
      this.pending.delete(key);
      this.checkAll();
    }
  }

  private valuesOf(name: Name): Observable<Value> {
    const queries = this.api.query.board;
    if (name === 'all') {
      return queries.all().pipe(
        tap(({ run }) => this.board.onRun(run, this.user)),
        map(({ items }) => ({ items })),
      );
    }
    if (name !== 'up' && name !== 'down') return queries[name]();
    const list = paged(queries[name], undefined, { size: 6 });
    this.lists.add(list);
    return list.state$.pipe(
      map(({ items, hasMore }) => ({ items, hasMore })),
      finalize(() => this.lists.delete(list)),
    );
  }

  /** Subscribes again after each refusal. */
  private keep(source$: Observable<unknown>): Subscription {
    const { board, user } = this;
    const onError = (error: unknown, begin: number): void =>
      board.check(() => {
        const wasOut = board.model.since(begin).some(({ roles }) => !(user.id in roles));
        board.hold(error instanceof Refused && wasOut, `${user.id} gets ${String(error)}`);
      });
    const explained$ = defer(() => {
      const { revision } = this;
      return source$.pipe(tap({ error: (error: unknown) => onError(error, revision) }));
    });
    const subscription = explained$.pipe(retry({ delay: () => timer(1000) })).subscribe();
    this.open.add(subscription);
    return subscription;
  }

  private answer(name: Name, state: BoardState, loaded: number): string {
    const { user } = this;
    return user.id in state.roles
      ? JSON.stringify(answers[name](state, user, loaded))
      : 'a refusal';
  }

  private checkAll(): void {
    for (const shown of this.shown.values()) this.check(shown);
  }

  private check({ name, value, begin }: Shown): void {
    const { board, revision } = this;
    const { model, hold } = board;
    const what = `${name} of ${this.user.id} at revision ${revision}`;
    const inserted = name === 'all' || name === 'down' ? this.checkInserts(what, value) : 0;
    const least = Math.max(begin, inserted, revision);
    const items = value.items?.filter(isReal);
    const got = JSON.stringify(items ? { ...value, items } : value);
    const answerAt = (state: BoardState): string => this.answer(name, state, items?.length ?? 0);
    board.check(() => {
      const wanted = answerAt(model.since(revision)[0]);
      hold(got === wanted, `${what} is wrong\n${got}, not\n${wanted}`);
      // A value that has not changed gets no frame with a newer revision.
      const isFresh = least === revision || model.since(least).some((at) => answerAt(at) === got);
      hold(isFresh, `${what} lacks revision ${least}`);
    });
  }

  /** Returns the revision that the list must show, because it no longer predicts an insert. */
  private checkInserts(what: string, { items = [] }: Value): number {
    const { model, hold } = this.board;
    const ended = new Set(this.pending);
    for (const [key] of items.filter((item) => !isReal(item))) {
      hold(ended.delete(key), `${what} keeps the optimistic note ${key}`);
      hold((model.addedAt.get(key) ?? Infinity) > this.revision, `${what} has ${key} twice`);
    }
    // Closing rejects the pending commands, also those that are committed.
    if (this.isClosed) return 0;
    for (const key of ended) if (!model.addedAt.has(key)) this.withdrawn.add(key);
    return Math.max(0, ...Array.from(ended, (key) => model.addedAt.get(key) ?? 0));
  }

  private newTap(): Tap {
    const { missing, hold } = this.board;
    const subscribed = new Map<unknown, SubscribeFrame>();
    let { revision } = this;
    let isLive = false;
    return {
      onSent: (frame) => {
        if (frame.type === 'sync') missing.delete('a late subscriber');
        if (frame.type === 'unsubscribe') subscribed.delete(frame.id);
        if (frame.type !== 'subscribe') return;
        const isAlone = this.watching.get(frame.name.replace('board.', '') as Name)?.length === 1;
        if (isLive && isAlone) missing.delete(reshaping(frame, [...subscribed.values()]));
        subscribed.set(frame.id, frame);
      },
      onStep: (frames) => {
        for (const frame of frames) {
          isLive ||= frame.type === 'pong';
          if (frame.type !== 'next') continue;
          hold(frame.revision >= revision, `revision ${frame.revision} follows ${revision}`);
          revision = frame.revision;
          if (frame.patch) missing.delete('a patch');
        }
        // The page takes no frame before the first pong.
        if (!isLive) return;
        this.isOffline = false;
        this.revision = revision;
        queueMicrotask(() => this.checkAll());
      },
    };
  }
}

/** Whether a new page is the end of an open one, or spans two of them. */
function reshaping({ name, page }: SubscribeFrame, open: readonly SubscribeFrame[]): string {
  const pinned = open.filter((each) => each.name === name && each.page?.until !== undefined);
  if (!pinned.some((each) => each.page?.until === page?.until)) return '';
  if (pinned.some((each) => each.page?.after === page?.after)) return 'a merge';
  return 'a split';
}
