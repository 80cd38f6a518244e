/** A power loss at any step of `seedStore` leaves a folder that is empty or whole. */
import { lastValueFrom, of } from 'rxjs';
import { expect, it } from 'vitest';
import { writeSnapshot } from '../../../adapters/codec/snapshot-store.js';
import { byteCodec } from '../../../adapters/codec/values.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import { seedStore } from '../../../adapters/storage/index.js';
import { randomOf } from '../../../adapters/tools/testing/storage-model.js';
import { clusterOf } from '../../../lib/cluster-config.js';
import { entriesOf } from '../../../lib/entries.js';
import { origin } from '../../../lib/position.js';
import { newFolder, optionsAt } from './history.js';
import { RecordedDisk } from './recorded-disk.js';

const open = (folder: string) =>
  diskStore<Uint8Array, unknown>({ ...optionsAt(folder), snapshots: byteCodec });

const position = { term: 2, index: 9 };
const state = new Uint8Array(3000).fill(7);
const config = clusterOf(['a', 'b', 'c']);

async function survivorOf(kind: 'none' | 'state' | 'file', commandBytes: number) {
  const folder = newFolder();
  const store = await open(folder);
  const data = kind === 'file' ? await writeSnapshot([state], store.snapshots) : state;
  const command = { type: 'command', command: new Uint8Array(commandBytes).fill(1) } as const;
  const write = {
    type: 'persist',
    sequence: 1,
    hardState: { currentTerm: 3, votedFor: 'a' },
    snapshot: kind === 'none' ? null : { position, config, data },
    entries: entriesOf(kind === 'none' ? origin : position, [
      { type: 'config', config },
      { type: 'term', term: 3 },
      command,
      command,
      command,
    ]),
  } as const;
  await lastValueFrom(of(write).pipe(store.storage));
  await store.close();
  return open(folder);
}

/** As text, because comparing long byte arrays is slow. */
async function contentOf(folder: string): Promise<string> {
  const store = await open(folder);
  await store.close();
  const { currentTerm, snapshot, entries } = store.recovered;
  const pieces: Uint8Array[] = [];
  if (snapshot) for await (const piece of store.snapshots.read(snapshot.data)) pieces.push(piece);
  const commands = entries?.commands?.map((each) => each && Buffer.from(each).toString('base64'));
  const log = { ...entries, commands };
  return JSON.stringify([currentTerm, snapshot, Buffer.concat(pieces), log]);
}

it.each([
  ['a backup', null],
  ['a survivor without a snapshot', () => survivorOf('none', 900)],
  ['a survivor with a state', () => survivorOf('state', 900)],
  ['a survivor with a file, and a log of several records', () => survivorOf('file', 600_000)],
])('from %s, and an empty folder can be seeded again', async (_, openSurvivor) => {
  const survivor = await openSurvivor?.();
  const seed = async (folder: string): Promise<void> =>
    seedStore(await open(folder), survivor ?? { position, data: state }, ['a']);
  const [disk, seeded] = [new RecordedDisk(), newFolder()];
  await disk.record(() => seed(seeded));
  const [empty, whole] = [await contentOf(newFolder()), await contentOf(seeded)];
  const seen = new Set<string>();
  for (let end = 1; end <= disk.events.length; end += 1) {
    for (const [at, kept] of [0, 1, 0.6].entries()) {
      const folder = newFolder();
      await disk.lose(folder, end, kept, randomOf(end * 10 + at));
      const title = `before event ${end}, ${kept} of the rest kept`;
      const content = await contentOf(folder);
      seen.add(content);
      if (content === empty && end < disk.events.length) await seed(folder);
      expect((await contentOf(folder)) === whole, title).toBe(true);
    }
  }
  await survivor?.close();
  expect(seen.size).toBe(2);
});
