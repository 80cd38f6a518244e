/**
 * What earlier versions have written can be read: data folders, snapshots, backups, and the frames
 * of nodes and clients.
 *
 * Each version has a file `recorded.json`. When it is missing for the present version, this test
 * writes it and fails once: commit the file. Once a version is released, its file must not change.
 * An encoding that differs from the record fails, whether or not the version has changed.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { messageCodec } from '../../adapters/codec/messages.js';
import { byteCodec } from '../../adapters/codec/values.js';
import { nodeProtocol } from '../../adapters/node/replica/protocol.js';
import { decodeRequests, encodeRequest } from '../../adapters/node/rpc/protocol.js';
import { messages } from '../fuzz/samples.js';
import { club } from './club.js';
import { encodings } from './encodings.js';
import {
  base64,
  checkBackup,
  checkFolder,
  type Data,
  fromBase64,
  recordData,
  Records,
  released,
  releasesWithout,
  version,
} from './records.js';
import { app, store, words } from './samples.js';

interface Recorded extends Data {
  /** A frame, and what it means, as JSON. */
  readonly messages: readonly (readonly [frame: string, text: string])[];
  readonly requests: readonly (readonly [frame: string, text: string])[];
  /** These three since 0.3. */
  readonly encodings?: Readonly<Record<string, string>>;
  readonly store?: Data;
  readonly app?: Data;
  /** Since 0.4. */
  readonly club?: Data;
}

const scratch = mkdtempSync(join(tmpdir(), 'formats-'));
afterAll(() => rmSync(scratch, { recursive: true }));
afterEach(() => vi.restoreAllMocks());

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
    ...(await recordData(words, scratch)),
    store: await recordData(store, scratch),
    app: await recordData(app, scratch),
    club: await recordData(club, scratch),
  };
}

const records = new Records<Recorded>('recorded.json');
const { versions } = records;

it('this version has a record: commit the new file', async () => {
  expect(await records.addIfMissing(record)).toBe(false);
});

it('each release since 0.2 has a record, and this version has a number of its own', () => {
  expect(releasesWithout(versions)).toEqual(['0.1.0']);
  expect(released, 'raise the version in package.json').not.toContain(version);
});

it('this version encodes as its record says', async () => {
  const { messages, requests, encodings } = records.read(version);
  const hint = 'a format has changed: see "The releases" in docs/internals/tests.md';
  expect(await recordEncodings(), hint).toEqual({ messages, requests, encodings });
});

describe.each(versions)('version %s', (of) => {
  const recorded = records.read(of);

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
    ...(recorded.club ? [{ name: 'an app with logins', sample: club, data: recorded.club }] : []),
  ];

  describe.each(samples)('$name', ({ sample, data }) => {
    it('starts on its data folder', () => checkFolder(sample, data, scratch));
    it('is restored from its backup', () => checkBackup(sample, data, scratch));
  });
});
