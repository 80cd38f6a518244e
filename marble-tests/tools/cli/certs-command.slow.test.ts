/** Certificates have exactly the requested rights, and a renewal keeps the authority. */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  addAuthority,
  makeCertificates,
} from '../../../adapters/tools/cli/cluster/certs-command.js';

let folder: string;

beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'certs-'))));
afterEach(() => rmSync(folder, { recursive: true }));

const make = (...client: string[]): Promise<unknown> =>
  makeCertificates(folder, { peers: 'a=127.0.0.1:1', client, days: 1 });
const read = (name: string): string => readFileSync(join(folder, name), 'utf8');

it.each([
  '["admin",',
  '"node"',
  'a\\b\\',
  'a\\20b',
  '#0c01',
  'a,OU=admin+CN=a',
  'é/ 😀',
  'x'.repeat(200),
])('a certificate has the prefix %s literally', async (prefix) => {
  await make(`web=read ${prefix}`);
  const { subject } = new X509Certificate(read('web/node.pem')).toLegacyObject();
  expect({ ...subject }).toEqual({ O: 'rxraft', OU: `read ${prefix}`, CN: 'web' });
});

it('an empty prefix does not grant all keys', async () => {
  await expect(make('web=write ')).rejects.toThrow('empty prefix');
});

describe('a renewal', () => {
  it.each(['ca.key', 'ca.pem', 'ca.key and ca.pem'])(
    'changes nothing without %s',
    async (names) => {
      await make();
      const before = ['a/ca.pem', 'a/node.pem'].map(read);
      for (const name of names.split(' and ')) rmSync(join(folder, name));
      await expect(make()).rejects.toMatchObject({ name: 'InputError' });
      expect(['a/ca.pem', 'a/node.pem'].map(read)).toEqual(before);
    },
  );

  it('is refused with the key of an earlier authority', async () => {
    await make();
    const key = read('ca.key');
    await addAuthority(folder);
    writeFileSync(join(folder, 'ca.key'), key);
    await expect(make()).rejects.toThrow('is not the key');
  });

  it('works after a new authority has replaced a lost key', async () => {
    await make();
    rmSync(join(folder, 'ca.key'));
    await addAuthority(folder);
    await make();
    const { publicKey } = new X509Certificate(read('ca.pem'));
    expect(new X509Certificate(read('a/node.pem')).verify(publicKey)).toBe(true);
  });
});
