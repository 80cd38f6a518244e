/** The app on three nodes in memory. In a diagram, the time is virtual. */
import {
  asyncScheduler,
  catchError,
  distinctUntilChanged,
  firstValueFrom,
  map,
  of,
  switchMap,
  takeUntil,
} from 'rxjs';
import { configure } from 'rxjs-marbles';
import type { AppError } from 'rxraft/app/client';
import { paged } from 'rxraft/app/client';
import type { AppClusterOptions } from 'rxraft/testing';
import { AppCluster } from 'rxraft/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { optimisticMove } from './app/move.js';
import type { User } from './model/base.js';
import { app, command, limits } from './model/base.js';
import { model } from './model/index.js';
import type { CardView } from './shared.js';

const { marbles } = configure({
  run: true,
  frameworkMatcher: true,
  assertDeepEqual: (actual: unknown, expected: unknown) => expect(actual).toEqual(expected),
});

const board = 'launch';
const userOf = (id: string): User => ({ id, name: id, email: `${id}@example.com` });
const codeOf = (error: unknown): string => (error as AppError).code;
const orderOf = (cards: CardView[]): string => cards.map(({ id }) => id).join('');

/** A diagram can't await the id of a new record, so this board has known ids. */
const seed = command.internal(({ db }) => {
  // The other boards fill the first batch of the digest.
  for (const id of ['a', 'b', 'c', 'd', 'e', board]) db.boards.set(id, { title: id });
  const roles = { ann: 'owner', bob: 'editor', cy: 'reader' } as const;
  for (const [id, role] of Object.entries(roles))
    db.members.set(`${board}/${id}`, { ...userOf(id), board, role });
  ['x', 'y', 'z'].forEach((id, rank) =>
    db.cards.set(id, {
      board,
      title: id,
      column: 'To do',
      rank,
      tags: [],
      words: [],
      changedAt: 0,
    }),
  );
});

function start(options?: AppClusterOptions) {
  const cluster = new AppCluster(app({ ...model.groups, seed }), options);
  const seeded = cluster.node('a').command.seed();
  const page = (id: string) => cluster.connect(userOf(id));
  return { cluster, seeded, ann: page('ann'), bob: page('bob'), cy: page('cy'), dan: page('dan') };
}

async function startInRealTime(): Promise<ReturnType<typeof start>> {
  const started = start();
  onTestFinished(() => started.cluster.stop());
  await started.seeded;
  return started;
}

it(
  'a guest joins by invitation, and loses the cards when the owner removes him',
  marbles((m) => {
    const { ann, dan } = start();
    const invitation = { board, email: 'Dan@example.com', role: 'reader' } as const;
    m.cold('1s i').subscribe(() => void ann.command.invitations.send(invitation));
    m.cold('2s a').subscribe(() => void dan.command.invitations.accept({ board }));
    m.cold('4s r').subscribe(() => void ann.command.members.remove({ board, id: 'dan' }));
    const cards$ = dan.query.cards.list({ board }).pipe(
      map(orderOf),
      catchError((error: unknown) => of(codeOf(error))),
    );
    m.expect(cards$, '1500ms ^').toBeObservable('1500ms (f|)', { f: 'forbidden' });
    m.expect(cards$, '3s ^').toBeObservable('3s c 999ms (f|)', { c: 'xyz', f: 'forbidden' });
  }),
);

it.each([
  ['an editor stays', 'bob', '1s a 999ms b'],
  ['a reader is taken back', 'cy', '1s a 999ms b 9ms a'],
] as const)('a move shows at once, and that of %s', (_, user, expected) => {
  marbles((m) => {
    const page = start({ writeMs: { a: 10, b: 10, c: 10 } })[user];
    const move = { board, id: 'z', column: 'To do', before: 'y' } as const;
    m.cold('2s m').subscribe(() => void optimisticMove(page)(move).catch(codeOf));
    const order$ = page.query.cards.list({ board }).pipe(map(orderOf));
    m.expect(order$, '1s ^').toBeObservable(expected, { a: 'xyz', b: 'xzy' });
  })();
});

it(
  'a search by prefixes or by a tag follows the edits of another user',
  marbles((m) => {
    const { ann, bob } = start();
    const edits = { t: { title: 'Café launch' }, a: { addTag: 'Late' }, r: { removeTag: 'late' } };
    const search = (text: string) => ann.query.cards.search({ board, text });
    const found = { e: [], x: ['x'] };
    m.cold('1s --t-a-r', edits).subscribe(
      (edit) => void bob.command.cards.edit({ board, id: 'x', ...edit }),
    );
    m.expect(search('LA cafe'), '1s ^').toBeObservable('1s e-x----', found);
    m.expect(search('caf lat'), '1s ^').toBeObservable('1s e---x-e', found);
    m.expect(search('#late'), '  1s ^').toBeObservable('1s e---x-e', found);
  }),
);

it(
  'comments come in pages, and go with their card',
  marbles((m) => {
    const { ann, cy } = start();
    const card = { board, id: 'x' };
    const list = paged(ann.query.comments.list, card, { size: 2 });
    const texts$ = list.state$.pipe(
      map(({ items }) => items.map(([, { text }]) => text).join('')),
      distinctUntilChanged(),
    );
    m.cold<string>('  1s 123--4----').subscribe(
      (text) => void cy.command.comments.add({ ...card, text }),
    );
    m.cold('          1s -------m--').subscribe(list.more);
    m.cold('          1s ---------r').subscribe(() => void ann.command.cards.remove(card));
    const expected = '1s ---a-b-c-d';
    m.expect(texts$, '1s ---^').toBeObservable(expected, { a: '32', b: '432', c: '4321', d: '' });
  }),
);

it(
  'a member is online while a page is open',
  marbles((m) => {
    const { ann, bob } = start();
    const here$ = m.cold('2s o').pipe(switchMap(() => bob.query.members.here({ board })));
    here$.pipe(takeUntil(m.cold('3s x'))).subscribe();
    const online$ = ann.query.members
      .list({ board })
      .pipe(map((all) => all.filter(({ isOnline }) => isOnline).map(({ name }) => name)));
    m.expect(online$, '1s ^').toBeObservable('1s e 999ms b 1499ms e', { e: [], b: ['bob'] });
  }),
);

it(
  'each member gets one digest at 8:00 in Berlin, although the leader is cut off',
  marbles((m) => {
    const printed = vi.spyOn(console, 'log').mockReturnValue();
    onTestFinished(() => printed.mockRestore());
    const { cluster, ann } = start({
      now: () => Date.parse('2030-07-01T07:59+02:00') + asyncScheduler.now(),
    });
    m.cold('2s m').subscribe(
      () => void ann.command.cards.move({ board, id: 'x', column: 'Done', before: null }),
    );
    m.cold('30s c').subscribe(() => cluster.cut$.next(['a']));
    m.expect(ann.query.digests.latest({ board }), '1s ^ 2m !').toBeObservable('1s e 58999ms d', {
      e: [],
      d: ['Done: x'],
    });
    m.flush();
    const addresses = printed.mock.calls.map(([, mail]) => (mail as { to: string }).to);
    expect(addresses.sort()).toEqual(['ann@example.com', 'bob@example.com', 'cy@example.com']);
  }),
);

it('a search finds cards from before its trigger, and those that other code writes', async () => {
  const cluster = new AppCluster(app({ seed }));
  onTestFinished(() => cluster.stop());
  await cluster.node('a').command.seed();
  await Promise.all(cluster.ids.map((id) => cluster.node(id).stop()));
  const rename = command.internal(({ db }) => db.cards.patch('y', { title: 'Xylophone' }));
  const next = app({ ...model.groups, rename });
  const node = cluster.start('a', next);
  cluster.start('b', next);
  const found = () =>
    firstValueFrom(node.as(userOf('ann')).query.cards.search({ board, text: 'x' }));
  await expect.poll(found).toEqual(['x']);
  await node.command.rename();
  expect(await found()).toEqual(['x', 'y']);
  // The digest must not take the pass for news.
  expect(await node.read((db) => db.cards.get('x')?.changedAt)).toBe(0);
});

it('refuses what a user may not do', async () => {
  const { ann, bob, cy, dan } = await startInRealTime();
  const own = await dan.command.boards.create('Mine');
  const attempts: [string, () => Promise<unknown>][] = [
    ['forbidden', () => dan.command.comments.add({ board, id: 'x', text: 'Hi' })],
    ['missing', () => dan.command.cards.remove({ board: own, id: 'x' })],
    ['missing', () => dan.command.invitations.accept({ board })],
    ['read-only', () => cy.command.cards.remove({ board, id: 'x' })],
    ['not-owner', () => cy.command.members.setRole({ board, id: 'cy', role: 'editor' })],
    ['not-owner', () => bob.command.members.remove({ board, id: 'cy' })],
    ['not-owner', () => bob.command.boards.remove({ board })],
    ['owner', () => ann.command.members.remove({ board, id: 'ann' })],
    ['rxraft/invalid', () => ann.command.cards.edit({ board, id: 'x', title: ' ' })],
  ];
  for (const [code, attempt] of attempts) await expect(attempt()).rejects.toMatchObject({ code });
});

it('a full board keeps its order through moves into one gap, and can be deleted', async () => {
  const { cluster, ann } = await startInRealTime();
  const { boards, cards, comments } = ann.command;
  const add = () => cards.add({ board, title: 'More', column: 'To do' });
  const ids = await Promise.all(Array.from({ length: limits.cards - 3 }, add));
  await expect(add()).rejects.toMatchObject({ code: 'full' });
  const moved = ids.slice(-70).reverse();
  await Promise.all(moved.map((id) => cards.move({ board, id, column: 'To do', before: 'y' })));
  const listed = await firstValueFrom(ann.query.cards.list({ board }));
  expect(listed.map(({ id }) => id)).toEqual(['x', ...moved, 'y', 'z', ...ids.slice(0, -70)]);

  await Promise.all(ids.map((id) => comments.add({ board, id, text: 'Hi' })));
  await boards.remove({ board });
  const left = () =>
    cluster.node('a').read((db) => db.cards.count() + db.comments.count() + db.members.count());
  await expect.poll(left).toBe(0);
});
