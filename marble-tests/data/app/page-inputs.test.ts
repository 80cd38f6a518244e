/** What a page does with the inputs of its calls. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { connect, optimistic, paged, preload } from '../../../adapters/data/app/client/connect.js';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import { memoryInUse } from '../../memory.js';
import { seen } from './slow-link.js';
import { SteppedCluster } from './stepped-cluster.js';

const { app, command, query } = defineApp({
  user: z.string(),
  tables: { words: table(z.number()) },
});
const Form = z.object({ prefix: z.string() });
const words = app({
  add: command(Form, ({ db }, { prefix }) => db.words.set(prefix, 1)),
  all: query(({ db }) => db.words.range({}).keys()),
  find: query(Form, ({ db }, form) => db.words.range(form).keys()),
  list: query(Form, ({ db, page }, form) => db.words.range(form).page(page)),
  need: query(z.string(), ({ db }, word) => {
    if (db.words.get(word) === undefined) throw new Refused('missing');
    return word;
  }),
});

it('uses each input as it was at the call, and warns if it has changed since', async () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const cluster = new SteppedCluster(words);
  const api = cluster.connect('ann');
  const form = { prefix: 'a' };
  const added = api.command.add(form);
  const found$ = api.query.find(form);
  const list = paged(api.query.list, form);
  const preloaded = preload(api.query.find, form);
  void api.query.find({ prefix: 'a' });
  form.prefix = 'b';
  await cluster.settle(added);
  const values = [seen(found$), seen(list.state$)];
  await cluster.pass(100);
  expect(values).toMatchObject([[['a']], [{ items: [['a', 1]] }]]);
  expect((await preloaded).input).toEqual({ prefix: 'a' });
  seen(found$);
  expect(String(warn.mock.calls).match(/(?<=argument of )\S+/g)).toEqual(['find', 'list']);
});

it('warns on the server, too, if the input of a query has changed since its call', async () => {
  const onWarning = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => onWarning.mockRestore());
  const cluster = new SteppedCluster(words);
  const form = { prefix: 'a' };
  const found$ = cluster.node('a').as('ann').query.find(form);
  seen(found$);
  expect(onWarning).not.toHaveBeenCalled();
  form.prefix = 'b';
  seen(found$);
  expect(onWarning.mock.calls).toEqual([[expect.stringContaining('argument of find has changed')]]);
});

it('repeats an optimistic update with the input of its call', async () => {
  const cluster = new SteppedCluster(words);
  const api = cluster.connect('ann');
  const add = optimistic(api.command.add, (view, form) =>
    view.update(api.query.all, undefined, (all) => [...all, form.prefix]),
  );
  const values = seen(api.query.all());
  const form = { prefix: 'a' };
  const added = add(form);
  form.prefix = '';
  await cluster.settle(added);
  expect(values).toEqual([['a']]);
});

it.each([
  ['a', []],
  [1n, 'rxraft/invalid'],
])('gives a template the same Observable for %o', async (prefix, outcome) => {
  const cluster = new SteppedCluster(words);
  const { find } = cluster.connect('ann').query;
  const first$ = find({ prefix } as never);
  const values = seen(first$);
  await cluster.until(() => values.length > 0);
  expect(values).toEqual([outcome]);
  expect(find({ prefix: 'b' })).not.toBe(first$);
  expect(cluster.connect('bob').query.find({ prefix } as never)).not.toBe(first$);
  expect(find({ prefix } as never)).toBe(first$);
});

it('gives a new Observable after an error, but lets no template loop', async () => {
  const cluster = new SteppedCluster(words);
  const api = cluster.connect('ann');
  const shown: string[] = [];
  let source$: unknown;
  // Like the pipe `async`: it subscribes to another Observable, and renders after each event.
  const render = (): void => {
    const next$ = api.query.need('a');
    if (next$ === source$) return;
    source$ = next$;
    const show = (text: string): void => {
      shown.push(text);
      render();
    };
    next$.subscribe({ next: show, error: (error: unknown) => show((error as Refused).code) });
  };
  render();
  await cluster.pass(5000);
  expect(shown).toEqual(['missing', 'missing']);
  await cluster.settle(api.command.add({ prefix: 'a' }));
  render();
  await cluster.pass(5000);
  expect(shown).toEqual(['missing', 'missing', 'a']);
});

it('releases the inputs of queries that the program no longer holds', async () => {
  const { find } = connect<typeof words>('/live').query;
  const held$ = find({ prefix: 'a' });
  const sizes: number[] = [];
  for (let round = 0; round < 5; round += 1) {
    for (let at = 0; at < 8; at += 1) void find({ prefix: `${round} ${at}`.padEnd(1 << 20) });
    sizes.push(await memoryInUse());
  }
  expect(Number(sizes.at(-1)) - Number(sizes[0])).toBeLessThan(20);
  expect(find({ prefix: 'a' })).toBe(held$);
});
