/** A page gets the result of its command only after its queries show the command. */
import { firstValueFrom, Subject } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../../adapters/data/app/index.js';
import type { FileStore } from '../../../../adapters/data/store/disk/file-store.js';
import type { Pages } from '../../../../adapters/data/store/disk/pages.js';
import { SteppedCluster } from '../../app/stepped-cluster.js';

const { app, command, query } = defineApp({
  user: z.string(),
  tables: { rows: table(z.string()) },
});
const rows = app({
  add: command(z.string(), ({ db }, text) => db.rows.set(text, text)),
  all: query(({ db }) => db.rows.values()),
});

/** Fails the next read of the file. The rebuild lasts until the returned function is called. */
function failNextRead(store: FileStore): () => void {
  const { pages } = Reflect.get(store, 'content') as { pages: Pages };
  const read = pages.read.bind(pages);
  const restore = store.restore.bind(store);
  const released$ = new Subject<void>();
  vi.spyOn(pages, 'read').mockImplementationOnce((link, isKept) =>
    read({ ...link, id: -1 }, isKept),
  );
  vi.spyOn(store, 'restore').mockImplementationOnce(async (pieces, check) => {
    await firstValueFrom(released$);
    return restore(pieces, check);
  });
  return () => released$.next();
}

it('holds a result back from a page while its node rebuilds the records', async () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const cluster = new SteppedCluster(rows);
  const page = cluster.connect('ann', ['b']);
  const seen: string[] = [];
  await cluster.settle(page.command.add('x'));
  page.query.all().subscribe((all) => seen.push(`rows ${all.join()}`));
  await cluster.settle(cluster.node('b').requests.answer({ type: 'snapshot' }, false));
  await cluster.pass(1000);

  // The leader a answers the command, while the follower b fails to apply it.
  const store = cluster.storeOfB?.store as FileStore;
  await cluster.settle(store.commit());
  const finishRebuild = failNextRead(store);
  const added = page.command.add('y').then(() => seen.push('result'));
  await cluster.pass(200);
  expect(await cluster.select((db) => db.rows.values(), 'a')).toEqual(['x', 'y']);
  expect(store.loaded).toBeNull();

  seen.push('rebuild ends');
  finishRebuild();
  await cluster.settle(added);
  expect(seen).toEqual(['rows x', 'rebuild ends', 'rows x,y', 'result']);
});
