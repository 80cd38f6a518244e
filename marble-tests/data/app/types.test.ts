/** Types from the schemas to the page. The compiler checks this file. */
import type { Observable } from 'rxjs';
import * as v from 'valibot';
import { expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { SteppedCluster } from './stepped-cluster.js';

const Post = v.object({ by: v.string(), at: v.date(), tags: v.optional(v.array(v.string()), []) });
const { command, query, task, app } = defineApp({
  user: v.object({ id: v.string() }),
  tables: { posts: table(Post, { indexes: { byAuthor: ['by', 'at'] } }) },
});
const blog = app({
  post: command(
    v.object({ at: v.pipe(v.string(), v.transform(Number)) }),
    ({ db, user }, { at }) => {
      db.posts.set('p', { by: user.id, at: new Date(at) });
      return db.posts
        .byAuthor(user.id)
        .range({ gt: new Date(0) })
        .first();
    },
  ),
  keys: query(z.number().default(10), ({ db }, count) => db.posts.take(count).keys()),
  echo: query(z.json(), (_, value) => [value]),
  who: command.internal(({ user }) => user),
  mail: task(z.string(), () => Promise.resolve()),
});

it('infers inputs and results from valibot and zod', async () => {
  const cluster = new SteppedCluster(blog);
  const page = cluster.connect({ id: 'ann' });
  const post = await cluster.settle(page.command.post({ at: '1' }));
  expect(post).toEqual({ by: 'ann', at: '1970-01-01T00:00:00.001Z', tags: [] });
  expectTypeOf(post).toEqualTypeOf<{ by: string; at: string; tags: string[] } | undefined>();
  expectTypeOf(page.query.keys()).toEqualTypeOf<Observable<string[]>>();
  page.query.echo(null) satisfies Observable<z.core.util.JSONType[]>;
  expectTypeOf<keyof typeof page.command>().toEqualTypeOf<'post'>();
  expectTypeOf(cluster.node('a').command.who).returns.resolves.toEqualTypeOf<{
    id: string;
  } | null>();
  // @ts-expect-error The page gives the input of the schema, not its output.
  const invalid = page.command.post({ at: 1 });
  await expect(cluster.settle(invalid)).rejects.toThrow('the input is invalid: at:');
});

// @ts-expect-error There is no such field.
table(Post, { indexes: { byTitle: ['title'] } });
// @ts-expect-error A list has no order.
table(Post, { indexes: { byTags: { unique: ['tags'] } } });
query(({ db }) => expectTypeOf(db.posts).not.toHaveProperty('set'));
command(({ db }) => {
  expectTypeOf(db).not.toHaveProperty('other');
  // @ts-expect-error The record lacks a field.
  db.posts.set('p', { by: 'ann' });
  // @ts-expect-error The first field is a text.
  db.posts.byAuthor(1);
  // @ts-expect-error The next field is a date.
  db.posts.byAuthor('ann').range({ gt: 'today' });
});
