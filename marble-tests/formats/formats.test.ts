/**
 * What earlier versions have written can be read: data folders, snapshots, backups, and the frames
 * of nodes and clients.
 *
 * Each version has a file `recorded.json`. When it is missing for the present version, this test
 * writes it and fails once: commit the file. Once a version is released, its file must not change.
 */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterAll, describe, expect, it } from 'vitest';
import { messageCodec } from '../../adapters/codec/messages.js';
import { byteCodec } from '../../adapters/codec/values.js';
import { nodeProtocol } from '../../adapters/replica/protocol.js';
import { connect } from '../../adapters/rpc/node-connection.js';
import { decodeRequests, encodeRequest } from '../../adapters/rpc/protocol.js';
import { receiveBackup, withBackup } from '../../adapters/server/backup.js';
import { writeNewCluster } from '../../adapters/server/new-cluster.js';
import type { Replica } from '../../adapters/server/replica.js';
import { replica } from '../../adapters/server/replica.js';
import { freeAddresses } from '../free-addresses.js';
import { messages } from '../fuzz/samples.js';

/** Bytes are base64. */
interface Recorded {
  /** A frame, and what it means, as JSON. */
  readonly messages: readonly (readonly [frame: string, text: string])[];
  readonly requests: readonly (readonly [frame: string, text: string])[];
  /** The files of a data folder, compressed. */
  readonly folder: Readonly<Record<string, string>>;
  readonly backup: string;
}

type Words = Replica<ReadonlyMap<string, number>, string, number>;

const place = new URL('.', import.meta.url).pathname;
const packageFile = join(place, '../../package.json');
const { version } = JSON.parse(readFileSync(packageFile, 'utf8')) as { readonly version: string };
const scratch = mkdtempSync(join(tmpdir(), 'formats-'));
afterAll(() => rmSync(scratch, { recursive: true }));

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
const fromBase64 = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'base64'));

/** JSON, with bytes as base64. */
const textOf = (value: unknown): string =>
  JSON.stringify(value, (_, each: unknown) => (each instanceof Uint8Array ? base64(each) : each));

const codec = messageCodec(byteCodec);
const protocol = nodeProtocol();
const requests = [
  { type: 'dispatch', requestId: 'r', command: Uint8Array.of(1) },
  { type: 'readIndex' },
  { type: 'status' },
  { type: 'watch', after: 7 },
  { type: 'add', id: 'n4', address: 'h:1' },
] as const;

interface Started {
  readonly node: Words;
  readonly address: string;
}

/** A replica that counts words. */
async function start(folder: string, cluster = 'formats'): Promise<Started> {
  const [address = ''] = await freeAddresses(1);
  const node = replica({
    ...{ id: 'a', nodes: { a: address }, folder, cluster, timeoutMs: 20_000 },
    initialState: new Map<string, number>(),
    reducer: (counts: ReadonlyMap<string, number>, word: string) => {
      const count = (counts.get(word) ?? 0) + 1;
      return { state: new Map([...counts, [word, count]]), result: count };
    },
  });
  return { node, address };
}

async function record(): Promise<Recorded> {
  const folder = join(scratch, 'recorded');
  const { node, address } = await start(folder);
  await node.dispatch('tea', { requestId: 'first' });
  const connection = await connect(address, protocol);
  await connection.ask({ type: 'snapshot' });
  connection.close();
  await node.dispatch('milk');
  const backup = join(scratch, 'recorded.backup');
  await receiveBackup(address, backup, 20_000);
  await node.stop();
  const files = readdirSync(folder).map((name) => {
    // Segments of the log end with many zeros.
    return [name, base64(gzipSync(readFileSync(join(folder, name))))];
  });
  return {
    messages: messages.map((each) => {
      const frame = codec.encode(each);
      return [base64(frame), textOf(codec.decode(frame))];
    }),
    requests: requests.map((request) => {
      const frame = encodeRequest(protocol, { id: 1, forwarded: false, request });
      return [base64(frame), textOf(request)];
    }),
    folder: Object.fromEntries(files) as Recorded['folder'],
    backup: base64(readFileSync(backup)),
  };
}

const fileOf = (of: string): string => join(place, of, 'recorded.json');

it('this version has a record: commit the new file', async () => {
  const file = fileOf(version);
  const isThere = existsSync(file);
  if (!isThere) {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `${JSON.stringify(await record(), null, 1)}\n`);
  }
  expect(isThere).toBe(true);
});

const versions = readdirSync(place).filter((name) => existsSync(fileOf(name)));

describe.each(versions)('version %s', (of) => {
  const recorded = JSON.parse(readFileSync(fileOf(of), 'utf8')) as Recorded;

  /** The state, and the first answer to a repeated command. */
  async function checkState(folder: string, cluster?: string): Promise<void> {
    const { node } = await start(folder, cluster);
    expect(await node.dispatch('tea', { requestId: 'first' })).toBe(1);
    expect([...(await node.read((counts) => counts))]).toEqual([
      ['tea', 1],
      ['milk', 1],
    ]);
    await node.stop();
  }

  it('has messages and requests that are understood', () => {
    for (const [frame, text] of recorded.messages) {
      expect(textOf(codec.decode(fromBase64(frame)))).toBe(text);
    }
    for (const [frame, text] of recorded.requests) {
      const [received] = decodeRequests(protocol, fromBase64(frame));
      expect(textOf(received?.asked.request)).toBe(text);
    }
  });

  it('has a data folder with which a node starts', async () => {
    const folder = join(scratch, `folder-${of}`);
    mkdirSync(folder);
    for (const [name, text] of Object.entries(recorded.folder)) {
      writeFileSync(join(folder, name), gunzipSync(fromBase64(text)));
    }
    await checkState(folder);
  });

  it('has a backup that can be restored', async () => {
    const file = join(scratch, `backup-${of}`);
    const folder = join(scratch, `restored-${of}`);
    writeFileSync(file, fromBase64(recorded.backup));
    await withBackup(file, ({ head, pieces }) =>
      writeNewCluster({ folder, cluster: 'new', id: 'a', pieces, source: head }),
    );
    await checkState(folder, 'new');
  });
});
