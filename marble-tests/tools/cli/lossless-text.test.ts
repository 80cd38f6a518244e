/** Keys and values on terminals and in the audit log. */
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { forTerminal } from '../../../adapters/tools/cli/shell/output.js';
import { linesOf } from '../../../adapters/tools/cli/keys/watch-command.js';
import { toNodeRequest } from '../../../adapters/data/key-value/protocol.js';
import { auditLabels } from '../../../adapters/data/key-value/rights.js';
import { AuditLog } from '../../../adapters/node/server/security/audit.js';
import { printable, stripControlChars } from '../../../adapters/codec/text.js';
import { newFolder } from '../../storage/disk/history.js';

function watched(key: Uint8Array | string, value: Uint8Array | string): string {
  const changes = [{ key: Buffer.from(key), value: Buffer.from(value) }];
  return linesOf({ type: 'changes', index: 1, changes }, false, true).join('\n');
}

function audited(keys: readonly Uint8Array[]): string[] {
  const path = newFolder();
  const log = new AuditLog({ path, describe: auditLabels, onEnded: () => undefined });
  for (const key of keys) {
    const command = { type: 'delete', key, condition: null } as const;
    const request = toNodeRequest({ type: 'command', command });
    log.record({ name: 'ann', role: 'write', prefixes: [], address: '' }, request, null);
  }
  log.close();
  const lines = readFileSync(path, 'utf8').trimEnd().split('\n');
  return lines.map((line) => (JSON.parse(line) as { what: string }).what);
}

const alike = [
  ...['', '""', '(the empty key)', 'ab', 'ab ', 'a\u200db', 'a\u200cb', '\ufeffab'],
  ...['\u001b', '\\u001b', '"\\u001b"', '\ufffd', '{"base64":"/w=="}', 'a\nb', 'a\r\nb', 'a\rb'],
  ...[100, 300, 60_000].flatMap((length) => ['a', 'b'].map((end) => 'k'.repeat(length) + end)),
]
  .map((text) => Buffer.from(text))
  .concat(Buffer.of(255), Buffer.of(254));

it.each<[string, (all: Uint8Array[]) => string[]]>([
  ['a message', (all) => all.map(printable)],
  ['get', (all) => all.map(forTerminal)],
  ['a watched key', (all) => all.map((key) => watched(key, 'v'))],
  ['a watched value', (all) => all.map((value) => watched('k', value))],
  ['the audit log', audited],
])('%s keeps different bytes different, and controls no terminal', (_, show) => {
  const shown = show(alike);
  expect(new Set(shown).size).toBe(alike.length);
  expect(shown.join('').replace(/\r?\n/g, '')).not.toMatch(/[\p{Cc}\p{Cf}]/u);
});

it.each(['می\u200cخواهم', '👩🏽\u200d💻', '❤️\u200d🔥', 'क्\u200dष', 'C:\\new', '{"a":"b\\n"}'])(
  '%s stays as it is',
  (text) => {
    expect(watched(text, text)).toBe(`1 put ${text} ${text}`);
    expect(forTerminal(Buffer.from(text))).toBe(`${text}\n`);
    expect(stripControlChars(text)).toBe(text);
    expect(audited([Buffer.from(text)])).toEqual([`delete ${text}`]);
  },
);

it('a watch shows where the key ends', () => {
  expect([watched('a b', 'c'), watched('a', 'b c')]).toEqual(['1 put "a b" c', '1 put a b c']);
});

it('any text can be read back', async () => {
  const unit = fc.constantFrom(...Array.from('a "\\\n\u009b\u200d\ufeff\u{e0001}ی💻'));
  const property = fc.property(fc.string({ unit, minLength: 1 }), (text) => {
    const shown = printable(Buffer.from(text));
    expect(shown.startsWith('"') ? JSON.parse(shown) : shown).toBe(text);
  });
  await fc.assert(property);
});

it('the audit log has long keys whole, and a digest for the end of huge ones', () => {
  const [long, huge] = audited([Buffer.alloc(1000, 'k'), Buffer.from('🙂'.repeat(10_000))]);
  expect(long).toBe(`delete ${'k'.repeat(1000)}`);
  expect(huge).toMatch(/^delete 🙂{1020}… sha256:[0-9a-f]{64}$/u);
});
