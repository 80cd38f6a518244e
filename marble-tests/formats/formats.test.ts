/**
 * What earlier versions have written can be read: data folders, snapshots, backups, and the frames
 * of nodes and clients.
 *
 * Each version has a file `recorded.json`. When it is missing for the present version, this test
 * writes it and fails once: commit the file. Once a version is released, its file must not change.
 * An encoding that differs from the record fails, whether or not the version has changed.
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
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { messageCodec } from '../../adapters/codec/messages.js';
import { byteCodec } from '../../adapters/codec/values.js';
import { nodeProtocol } from '../../adapters/replica/protocol.js';
import { connect } from '../../adapters/rpc/node-connection.js';
import { decodeRequests, encodeRequest } from '../../adapters/rpc/protocol.js';
import { receiveBackup, withBackup } from '../../adapters/server/backup.js';
import { writeNewCluster } from '../../adapters/server/new-cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { messages } from '../fuzz/samples.js';
import { releaseCommits } from '../releases/published.js';
import { encodings } from './encodings.js';
import { app, type Sample, store, words } from './samples.js';

/** Bytes are base64. */
interface Data {
  /** The files of a data folder, compressed. */
  readonly folder: Readonly<Record<string, string>>;
  readonly backup: string;
  /** What the node has chosen itself, such as revisions. */
  readonly facts?: unknown;
}

interface Recorded extends Data {
  /** A frame, and what it means, as JSON. */
  readonly messages: readonly (readonly [frame: string, text: string])[];
  readonly requests: readonly (readonly [frame: string, text: string])[];
  /** These three since 0.3. */
  readonly encodings?: Readonly<Record<string, string>>;
  readonly store?: Data;
  readonly app?: Data;
}

const place = new URL('.', import.meta.url).pathname;
const packageFile = join(place, '../../package.json');
const { version } = JSON.parse(readFileSync(packageFile, 'utf8')) as { readonly version: string };
const scratch = mkdtempSync(join(tmpdir(), 'formats-'));
afterAll(() => rmSync(scratch, { recursive: true }));
afterEach(() => vi.restoreAllMocks());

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

async function recordData(sample: Sample): Promise<Data> {
  const folder = mkdtempSync(join(scratch, 'recorded-'));
  const backup = `${folder}.backup`;
  const [address = ''] = await freeAddresses(1);
  const node = sample(folder, address, 'formats');
  const early = await node.write('tea');
  const connection = await connect(address, protocol);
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

/** The part of a record that is the same in each run. */
async function recordEncodings(): Promise<Pick<Recorded, 'messages' | 'requests' | 'encodings'>> {
  return {
    messages: messages.map((each) => {
      const frame = codec.encode(each);
      return [base64(frame), textOf(codec.decode(frame))];
    }),
    requests: requests.map((request) => {
      const frame = encodeRequest(protocol, { id: 1, forwarded: false, request });
      return [base64(frame), textOf(request)];
    }),
    encodings: await encodings(),
  };
}

async function record(): Promise<Recorded> {
  return {
    ...(await recordEncodings()),
    ...(await recordData(words)),
    store: await recordData(store),
    app: await recordData(app),
  };
}

const fileOf = (of: string): string => join(place, of, 'recorded.json');
const recordOf = (of: string): Recorded => JSON.parse(readFileSync(fileOf(of), 'utf8')) as Recorded;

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

it('each release since 0.2 has a record, and this version has a number of its own', () => {
  const released = [...releaseCommits.keys()].map((number) =>
    `${number}.0`.split('.', 3).join('.'),
  );
  expect(released.filter((each) => !versions.includes(each))).toEqual(['0.1.0']);
  expect(released, 'raise the version in package.json').not.toContain(version);
});

it('this version encodes as its record says', async () => {
  const { messages, requests, encodings } = recordOf(version);
  const hint = 'a format has changed: see "The releases" in docs/CONTRIBUTING.md';
  expect(await recordEncodings(), hint).toEqual({ messages, requests, encodings });
});

describe.each(versions)('version %s', (of) => {
  const recorded = recordOf(of);

  it('has messages and requests that are understood', () => {
    for (const [frame, text] of recorded.messages) {
      expect(textOf(codec.decode(fromBase64(frame)))).toBe(text);
    }
    for (const [frame, text] of recorded.requests) {
      const [received] = decodeRequests(protocol, fromBase64(frame));
      expect(textOf(received?.asked.request)).toBe(text);
    }
  });

  const samples = [
    { name: 'a replica', sample: words, data: recorded },
    ...(recorded.store ? [{ name: 'a store', sample: store, data: recorded.store }] : []),
    ...(recorded.app ? [{ name: 'an app', sample: app, data: recorded.app }] : []),
  ];

  describe.each(samples)('$name', ({ sample, data }) => {
    async function check(folder: string, cluster: string): Promise<void> {
      const [address = ''] = await freeAddresses(1);
      const node = sample(folder, address, cluster);
      await node.check(data.facts).finally(node.stop);
    }

    it('starts on its data folder', async () => {
      const folder = mkdtempSync(join(scratch, 'folder-'));
      for (const [name, text] of Object.entries(data.folder)) {
        writeFileSync(join(folder, name), gunzipSync(fromBase64(text)));
      }
      await check(folder, 'formats');
    });

    it('is restored from its backup', async () => {
      const folder = mkdtempSync(join(scratch, 'restored-'));
      const file = `${folder}.backup`;
      writeFileSync(file, fromBase64(data.backup));
      await withBackup(file, ({ head, pieces }) =>
        writeNewCluster({ folder, cluster: 'new', id: 'a', pieces, source: head }),
      );
      await check(folder, 'new');
    });
  });
});
