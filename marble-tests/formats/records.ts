/** Records the data of a sample, and starts the sample on recorded data. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { nodeProtocol } from '../../adapters/node/replica/protocol.js';
import { connect } from '../../adapters/node/server/node-connection.js';
import { receiveBackup, withBackup } from '../../adapters/node/server/backup.js';
import { writeNewCluster } from '../../adapters/node/server/new-cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { releaseCommits } from '../releases/published.js';
import type { Sample } from './samples.js';

/** Bytes are base64. */
export interface Data {
  /** The files of a data folder, compressed. */
  readonly folder: Readonly<Record<string, string>>;
  readonly backup: string;
  /** What the node has chosen itself, such as revisions. */
  readonly facts?: unknown;
}

const place = new URL('.', import.meta.url).pathname;
const packageFile = join(place, '../../package.json');
export const released = [...releaseCommits.keys()]
  .map((number) => `${number}.0`.split('.', 3).join('.'))
  .sort();
export const { version } = JSON.parse(readFileSync(packageFile, 'utf8')) as {
  readonly version: string;
};

export const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
export const fromBase64 = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'base64'));

/** The files of one name in the folders of the versions. */
export class Records<Content> {
  constructor(private readonly name: string) {}

  get versions(): string[] {
    return readdirSync(place).filter((each) => existsSync(this.fileOf(each)));
  }

  read(of: string): Content {
    return JSON.parse(readFileSync(this.fileOf(of), 'utf8')) as Content;
  }

  /** Writes the file of the present version. False: it exists already. */
  async addIfMissing(record: () => Promise<Content>): Promise<boolean> {
    const file = this.fileOf(version);
    if (existsSync(file)) return false;
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `${JSON.stringify(await record(), null, 1)}\n`);
    return true;
  }

  private fileOf(of: string): string {
    return join(place, of, this.name);
  }
}

export function releasesWithout(versions: readonly string[]): string[] {
  return released.filter((each) => !versions.includes(each));
}

/** `prepare` fills the folder before the sample starts on it. */
export async function recordData(
  sample: Sample,
  scratch: string,
  prepare?: (folder: string) => Promise<unknown>,
): Promise<Data> {
  const folder = mkdtempSync(join(scratch, 'recorded-'));
  await prepare?.(folder);
  const backup = `${folder}.backup`;
  const [address = ''] = await freeAddresses(1);
  const node = sample(folder, address, 'formats');
  const early = await node.write('tea');
  const connection = await connect(address, nodeProtocol());
  await connection.ask({ type: 'snapshot' });
  connection.close();
  const facts = [early, await node.write('milk')];
  await receiveBackup(address, backup, 20_000);
  await node.stop();
  const files = readdirSync(folder).map((name) => {
    // Segments of the log end with many zeros.
    return [name, base64(gzipSync(readFileSync(join(folder, name))))];
  });
  return {
    folder: Object.fromEntries(files) as Data['folder'],
    backup: base64(readFileSync(backup)),
    facts,
  };
}

export async function checkFolder(sample: Sample, data: Data, scratch: string): Promise<void> {
  const folder = mkdtempSync(join(scratch, 'folder-'));
  for (const [name, text] of Object.entries(data.folder)) {
    writeFileSync(join(folder, name), gunzipSync(fromBase64(text)));
  }
  await check(sample, data, folder, 'formats');
}

export async function checkBackup(sample: Sample, data: Data, scratch: string): Promise<void> {
  const folder = mkdtempSync(join(scratch, 'restored-'));
  const file = `${folder}.backup`;
  writeFileSync(file, fromBase64(data.backup));
  await withBackup(file, ({ head, pieces }) =>
    writeNewCluster({ folder, cluster: 'new', id: 'a', pieces, source: head }),
  );
  await check(sample, data, folder, 'new');
}

export async function check(
  sample: Sample,
  data: Pick<Data, 'facts'>,
  folder: string,
  cluster: string,
): Promise<void> {
  const [address = ''] = await freeAddresses(1);
  const node = sample(folder, address, cluster);
  await node.check(data.facts).finally(node.stop);
}
