/** Roles, and prefixes of keys. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Request } from '../../../../adapters/data/key-value/protocol.js';
import { refuseKeys } from '../../../../adapters/data/key-value/rights.js';
import { toNodeRequest } from '../../../../adapters/data/key-value/protocol.js';
import { Tokens } from '../../../../adapters/node/server/security/tokens.js';
import { parseRights } from '../../../../adapters/node/server/security/rights.js';

describe('rights', () => {
  it.each([
    ['read', { role: 'read', prefixes: [] }],
    [' write  shop/ a%20b ', { role: 'write', prefixes: ['shop/', 'a b'] }],
    ['admin', { role: 'admin', prefixes: [] }],
    ['admin shop/', null],
    ['metrics', { role: 'metrics', prefixes: [] }],
    ['routes', { role: 'routes', prefixes: [] }],
    ['metrics shop/', null],
    ['routes /hooks/', null],
    ['write %', null],
    ['toString', null],
    ['', null],
  ])('%j', (text, rights) => {
    expect(parseRights(text)).toEqual(rights);
  });
});

describe('a file of tokens', () => {
  const token = 'secret-of-the-shop';

  /** In `text`, T stands for the token. */
  function ownerIn(text: string, encoding: BufferEncoding = 'utf8'): unknown {
    const path = join(mkdtempSync(join(tmpdir(), 'tokens-')), 'tokens');
    onTestFinished(() => rmSync(dirname(path), { recursive: true }));
    writeFileSync(path, text.replaceAll('T', token), encoding);
    const request = { headers: { authorization: `Bearer ${token}` }, socket: {} };
    return new Tokens(path).identify(request as unknown as IncomingMessage);
  }

  it.each([
    ['# all\n\n  T web write shop/ # the shop\n', ['shop/']],
    ['#all\rT web write shop/ #comment\rT2 ops admin #comment\r', ['shop/']],
    ['\ufeffT\tweb\twrite\t%23chat/ user#\r\n', ['#chat/', 'user#']],
    ['T web write a\nT web write a', ['a']],
    ['T web write # all keys', []],
  ])('%j grants %j', (text, prefixes) => {
    expect(ownerIn(text)).toEqual({ name: 'web', role: 'write', prefixes, address: '' });
  });

  it.each(['metrics', 'routes'])('may have a client with the name %s', (name) => {
    expect(ownerIn(`T ${name} read`)).toMatchObject({ name, role: 'read' });
  });

  it.each([
    ['T hook routes /hooks/', /Only read and write take prefixes/],
    ['T bot write #chat/', /line 1 .*%23/],
    ['T bot read #', /%23/],
    ['T web read shop/\r\nT ops admin', /line 2 .*same token/],
    ['T web write shop/ // a shop', /comment with #/],
    ['T read admin', /two roles/],
  ])('%j is refused', (text, hint) => {
    expect(() => ownerIn(text)).toThrow(hint);
    expect(() => ownerIn(text)).not.toThrow(token);
  });

  it('refuses a prefix that is not UTF-8, but not such a comment', () => {
    expect(() => ownerIn('T web write café/', 'latin1')).toThrow('UTF-8');
    expect(ownerIn('# café\nT web write a # é', 'latin1')).toMatchObject({ prefixes: ['a'] });
  });

  it.each(['', '\ufeff'])('may be UTF-16 that begins with %j', (mark) => {
    expect(ownerIn(`${mark}T web write café/`, 'utf16le')).toMatchObject({ prefixes: ['café/'] });
  });
});

describe('a client with the prefixes shop/ and é', () => {
  const who = { name: 'web', role: 'write', prefixes: ['shop/', 'é'], address: '' } as const;
  const key = (text: string): Uint8Array => Buffer.from(text);
  const put = (text: string): Request => ({
    type: 'command',
    command: { type: 'put', key: key(text), value: key('shop/'), condition: null },
  });
  const get = (text: string): Request => ({ type: 'get', key: key(text), stale: true });
  const watch = (text: string): Request => ({
    type: 'watch',
    key: key(text),
    isPrefix: true,
    from: null,
  });

  it.each([put('shop/1'), put('é1'), get('shop/'), watch('shop/a')])('may use %j', (request) => {
    expect(refuseKeys(who, toNodeRequest(request))).toBeNull();
  });

  it.each([put('shop'), put('x'), get('Shop/1'), get(''), watch('shop'), watch('')])(
    'may not use %j',
    (request) => {
      expect(refuseKeys(who, toNodeRequest(request))).toContain('shop/');
    },
  );

  it('may not follow the whole state', () => {
    expect(() => refuseKeys(who, { type: 'watch', after: null })).toThrow('has no request watch');
  });
});
