/** What `import` makes of its input, and how keys and values are printed. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Import } from '../../../adapters/tools/cli/import/keys.js';
import { runImport } from '../../../adapters/tools/cli/import/run.js';
import { toText } from '../../../adapters/codec/text.js';
import { forTerminal } from '../../../adapters/tools/cli/shell/output.js';
import { OutcomeUnknown } from '../../../adapters/errors.js';
import { newFolder } from '../../data/app/served.js';

const good = '{"key":"é","value":"1"}';
const put = { put: 'é', value: '1' };
const inputOf = (...parts: (string | Buffer)[]): Readable =>
  Readable.from(parts.map((part) => Buffer.from(part)));

it.each([
  ['no last line end', Buffer.from(`${good}\n${good}`)],
  ['BOM, CRLF and empty lines', Buffer.from(`\ufeff${good}\r\n\r\n${good}\r\n`)],
  ['CR', Buffer.from(`${good}\r${good}\r`)],
  ['big-endian UTF-16', Buffer.from(`\ufeff${good}\n${good}`, 'utf16le').swap16()],
  ['UTF-16 without BOM', Buffer.from(`${good}\n${good}`, 'utf16le')],
  ['UTF-16', Buffer.from(`\ufeff${good}\r\n${good}\r\n`, 'utf16le')],
])('reads a file with %s, byte by byte', async (_, bytes) => {
  const transaction = vi.fn();
  await new Import({ transaction }).run(inputOf(...[...bytes].map((byte) => Buffer.of(byte))));
  expect(transaction.mock.calls).toEqual([[{ operations: [put, put] }]]);
});

it.each([
  ['one object per line', '{"key":"a","val'],
  ['one object per line', 'null'],
  ['"value": give a text', '{"key":"a","value":1}'],
  ['"ttl"', '{"key":"a","value":"","ttl":5}'],
  ['milliseconds', '{"key":"a","value":"","expiresAt":1900000000}'],
  ['Invalid character', '{"key":"a","value":{"base64":"a!bc"}}'],
  ['not UTF-8', Buffer.from(good, 'latin1')],
  ['the limit is 65536', `{"key":"${'k'.repeat(65_537)}","value":""}`],
  ['over 16777216 bytes', Buffer.alloc(17 << 20)],
])('imports up to a bad line, and says: %s', async (cause, bad) => {
  const transaction = vi.fn();
  await expect(
    new Import({ transaction }).run(inputOf(`${good}\n\n`, bad, `\n${good}`)),
  ).rejects.toThrow(new RegExp(`^line 3: .*${cause}.*\\nImported 1 key, up to line 2\\.$`));
  expect(transaction.mock.calls).toEqual([[{ operations: [put] }]]);
});

it.each([
  ['a lone surrogate', Buffer.from('\ufeff{"key":"\ud800","value":""}', 'utf16le')],
  ['half a character', Buffer.from(`\ufeff${good} `, 'utf16le').subarray(0, -1)],
])('refuses UTF-16 with %s', async (_, bytes) => {
  const transaction = vi.fn();
  await expect(new Import({ transaction }).run(inputOf(bytes))).rejects.toThrow('utf-16le');
  expect(transaction).not.toHaveBeenCalled();
});

it.each([
  ['on one line', `[${good},${good}]`],
  ['on a line that is too long', `[${`${good},`.repeat(1e6)}${good}]`],
  ['with a row on each line', `\ufeff\n[\n${good},\n${good}\n]`],
  ['that is indented', JSON.stringify([{ key: 'a', value: '1' }], null, 2)],
])('says what a store takes if it gets an array %s', async (_, text) => {
  const transaction = vi.fn();
  for (const isMissingOnly of [false, true]) {
    await expect(new Import({ transaction }, { isMissingOnly }).run(inputOf(text))).rejects.toThrow(
      'is a JSON array, but a store takes JSON Lines: write one object per line, with "key"',
    );
  }
  expect(transaction).not.toHaveBeenCalled();
});

it('skips expired keys, and sends large values one by one', async () => {
  const transaction = vi.fn();
  const job = new Import({ transaction });
  const large = `{"key":"a","value":"${'x'.repeat(1 << 20)}"}\n`;
  await job.run(inputOf(large.repeat(3), '{"key":"b","value":"","expiresAt":1e12}'));
  expect(transaction).toHaveBeenCalledTimes(3);
  expect(job.summary).toBe('Imported 3 keys, and skipped 1 key that had expired');
});

it('stops at a batch whose outcome is unknown', async () => {
  const transaction = vi
    .fn()
    .mockResolvedValueOnce({})
    .mockRejectedValue(new OutcomeUnknown('lost'));
  const ended = new Import({ transaction }).run(inputOf(`${good}\n`.repeat(3000)));
  await expect(ended).rejects.toThrow(OutcomeUnknown);
  await expect(ended).rejects.toThrow('up to line 1024, and maybe more');
  expect(transaction).toHaveBeenCalledTimes(2);
});

it.each([
  ['a é', 'a é', 'a é\n'],
  ['', '""', '\n'],
  ['"a"', '"\\"a\\""', '"a"\n'],
  ['a\tb\r\nc', '"a\\tb\\r\\nc"', 'a\tb\r\nc\n'],
  ['\u001b\u009b\u{e0001}', '"\\u001b\\u009b\\udb40\\udc01"', '"\\u001b\\u009b\\udb40\\udc01"\n'],
])('prints text %# without control characters', (text, listed, got) => {
  expect([toText(text), forTerminal(Buffer.from(text))]).toEqual([listed, got]);
});

it('lets --rest replace no file with lines, unless that file is the input', async () => {
  const folder = newFolder();
  const [input, earlier, empty] = [join(folder, 'a'), join(folder, 'b'), join(folder, 'c')];
  for (const file of [input, earlier, empty]) writeFileSync(file, file === empty ? '' : good);
  const job = { summary: 'Done', notes: [], isEmpty: false, run: vi.fn(() => Promise.resolve()) };
  await expect(runImport(job, input, earlier)).rejects.toThrow('give --rest a new file');
  expect(job.run).not.toHaveBeenCalled();
  for (const rest of [`${folder}/./a`, empty, join(folder, 'new')])
    await runImport(job, input, rest);
  expect(job.run).toHaveBeenCalledTimes(3);
});

it.each([
  ['', 'Warning: the input has no rows.\nImported 0 keys.\n'],
  ['\ufeff\r\n', 'Warning: the input has no rows.\nImported 0 keys.\n'],
  [good, 'Imported 1 key.\n'],
  [
    '{"key":"a","value":"","expiresAt":1e12}',
    'Imported 0 keys, and skipped 1 key that had expired.\n',
  ],
])(
  'succeeds also without rows, or with expired keys: for the file %j, it prints %j',
  async (text, printed) => {
    const file = join(newFolder(), 'keys.jsonl');
    writeFileSync(file, text);
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    onTestFinished(() => write.mockRestore());
    await runImport(new Import({ transaction: vi.fn() }), file);
    expect(write.mock.calls.map(([line]) => line).join('')).toBe(printed);
  },
);
