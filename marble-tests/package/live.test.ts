/** Compiles and runs the chat of docs/guides/pages.md. apps.test.ts runs the other files. */
import { afterAll, describe, expect, it } from 'vitest';
import { errorsOf, Snippets } from '../snippets.js';

/** The tests are programs too, so that the compiler checks them against the guide's files. */
const chatTests = `
  import { distinctUntilChanged, map, takeUntil } from 'rxjs';
  import { marbles } from 'rxjs-marbles';
  import { paged } from 'rxraft/app/client';
  import { AppCluster } from 'rxraft/testing';
  import { expect, it, onTestFinished } from 'vitest';
  import { optimisticAdd } from './add-comment.js';
  import { app, command } from './base.js';
  import { chat } from './chat.js';
  import { listOf } from './comment-list.js';
  import * as comments from './comments.js';
  import { labelOf } from './label.js';

  it('a refused comment shows at once, and is taken back', marbles((m) => {
    const api = new AppCluster(chat, { writeMs: { a: 10, b: 10, c: 10 } }).connect({ id: 'ann' });
    const add = optimisticAdd(api);
    m.cold('2s a').subscribe(() => add({ room: 'r', text: '@all' }).catch(() => {}));
    const count$ = api.query.comments.count({ room: 'r' });
    m.expect(count$, '1s ^').toBeObservable('1s 0 999ms 1 9ms 0', { 0: 0, 1: 1 });
  }));

  it('a list pages while another user writes', marbles((m) => {
    const { connect } = new AppCluster(chat);
    const bob = connect({ id: 'bob' });
    const list = paged(connect({ id: 'ann' }).query.comments.list, { room: 'r' }, { size: 2 });
    const texts$ = list.state$.pipe(
      map(({ items }) => items.map(([, { text }]) => text).join('')),
      distinctUntilChanged(),
    );
    const add = (text: string) => bob.command.comments.add({ room: 'r', text });
    m.cold('          1s 12345---6---7').subscribe(add);
    m.cold('          1s ----------m--').subscribe(list.more);
    const expected = '1s ------a-b-c-d';
    const texts = { a: '54', b: '654', c: '65432', d: '765432' };
    m.expect(texts$, '1s ------^').toBeObservable(expected, texts);
  }));

  it('the list begins with 20 comments, and loads the rest', marbles((m) => {
    const api = new AppCluster(chat).connect({ id: 'ann' });
    for (let at = 0; at < 25; at++) api.command.comments.add({ room: 'r', text: 'hi' });
    const list = listOf(api, 'r');
    m.cold('2s m').subscribe(list.more);
    const length$ = list.state$.pipe(map(({ items }) => items.length), distinctUntilChanged());
    m.expect(length$, '1s ^').toBeObservable('1s a 999ms b', { a: 20, b: 25 });
  }));

  it('bob is there while his page subscribes', marbles((m) => {
    const { connect } = new AppCluster(chat);
    connect({ id: 'bob' }).query.here({ room: 'r' }).pipe(takeUntil(m.cold('2s x'))).subscribe();
    const viewers$ = connect({ id: 'ann' }).query.viewers({ room: 'r' });
    m.expect(viewers$, '1s ^').toBeObservable('1s b 1499ms e', { b: ['bob'], e: [] });
  }));

  it('the label follows a ban, and its end', async () => {
    const ban = command(({ db }) => db.roles.set('r/bob', 'banned'));
    const lift = command(({ db }) => void db.roles.delete('r/bob'));
    const cluster = new AppCluster(app({ comments, ban, lift }));
    onTestFinished(() => cluster.stop());
    const api = cluster.connect({ id: 'bob' });
    let label = '';
    labelOf(api as never, 'r').subscribe((text) => (label = text));
    await expect.poll(() => label).toBe('0 comments');
    await api.command.ban();
    await expect.poll(() => label).toBe('You are banned');
    await api.command.lift();
    await expect.poll(() => label).toBe('0 comments');
  });`;

const teamTests = `
  import { firstValueFrom, map } from 'rxjs';
  import { defineApp, Refused, table, type ContextOf } from 'rxraft/app';
  import { withRefusals } from 'rxraft/app/client';
  import { AppCluster } from 'rxraft/testing';
  import { expect, it, onTestFinished } from 'vitest';
  import { z } from 'zod';

  const tables = { teams: table(z.array(z.string())) };
  const { command, query, app } = defineApp({ user: z.string(), tables });
  const Team = z.object({ team: z.string() });
  const Members = Team.extend({ names: z.array(z.string()) });

  function member({ db, user }: ContextOf<typeof query>, { team }: { team: string }) {
    const members = db.teams.get(team) ?? [];
    if (!members.includes(user)) throw new Refused('forbidden');
    return { members };
  }

  const teams = app({
    create: command(Team, ({ db, user }, { team }) => db.teams.set(team, [user])),
    setMembers: command.use(member)(Members, ({ db }, to) => db.teams.set(to.team, to.names)),
    members: query.use(member)(Team, ({ members }) => members),
  });

  it('shows a new team at once, and to another user while he is a member', async () => {
    const cluster = new AppCluster(teams);
    onTestFinished(() => cluster.stop());
    const api = cluster.connect('ann');
    void api.command.create({ team: 'red' });
    expect(await firstValueFrom(api.query.members({ team: 'red' }))).toEqual(['ann']);
    let label = '';
    withRefusals(cluster.connect('bob').query.members)({ team: 'red' })
      .pipe(map((members) => (members instanceof Refused ? 'refused' : members.join(', '))))
      .subscribe((text) => (label = text));
    await expect.poll(() => label).toBe('refused');
    await api.command.setMembers({ team: 'red', names: ['ann', 'bob'] });
    await expect.poll(() => label).toBe('ann, bob');
    await api.command.setMembers({ team: 'red', names: ['ann'] });
    await expect.poll(() => label).toBe('refused');
  });`;

const guide = new Snippets('docs/guides/pages.md', 'live');
const files = ['base', 'comments', 'chat', 'label', 'add-comment', 'comment-list'].map((name) =>
  guide.write(guide.programs.find((text) => text.startsWith(`// ${name}.ts`)) ?? '', name),
);
const tests = [guide.write(chatTests, 'chat.test'), guide.write(teamTests, 'teams.test')];

afterAll(() => guide.remove());

it('compiles', () => {
  expect(errorsOf([...files, ...tests])).toEqual([]);
});

describe('the chat, and teams', async () => {
  for (const file of tests) await import(/* @vite-ignore */ file);
});
