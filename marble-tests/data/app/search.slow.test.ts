/** The search by tag or word, as docs/guides/app-data.md describes it. */
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { AppCluster } from '../../../adapters/tools/index.js';

const Post = z.object({ text: z.string(), tags: z.string().array(), words: z.string().array() });
const tables = {
  posts: table(Post, { indexes: { byTag: [{ each: 'tags' }], byWord: [{ each: 'words' }] } }),
};
const { command, query, app } = defineApp({ user: z.object({ id: z.string() }), tables });
const wordsOf = (text: string) => text.toLowerCase().match(/[\p{L}\p{M}\p{N}]+/gu) ?? [];

const posts = app({
  add: command(Post.omit({ words: true }), ({ db }, post) =>
    db.posts.set(crypto.randomUUID(), { ...post, words: wordsOf(post.text) }),
  ),
  tagged: query(z.string(), ({ db }, tag) => db.posts.byTag(tag).take(50).values()),
  search: query(z.string(), ({ db }, start) =>
    db.posts.byWord().range({ prefix: start.toLowerCase() }).take(20).values(),
  ),
});

it('finds posts by a tag, and by the start of a word', async () => {
  const cluster = new AppCluster(posts);
  onTestFinished(() => cluster.stop());
  const ann = cluster.connect({ id: 'ann' });
  const [first, second] = [
    { text: 'Über Übungen', tags: ['a'] },
    { text: 'Raft', tags: ['a', 'b'] },
  ];
  await Promise.all([ann.command.add(first), ann.command.add(second)]);
  expect(await firstValueFrom(ann.query.search('ÜB'))).toMatchObject([first]);
  expect(await firstValueFrom(ann.query.tagged('b'))).toMatchObject([second]);
});
