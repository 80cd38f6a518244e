/** A reader of plain rows goes on after an invalid row, and gives its bytes for a second run. */
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { jsonSchemaOf } from '../../../../adapters/data/app/model/json-schema.js';
import { PlainRows } from '../../../../adapters/tools/cli/import/plain-rows.js';
import { firstPosition } from '../../../../adapters/tools/cli/import/position.js';
import { errorMessage } from '../../../../adapters/errors.js';
import { readRows } from './read.js';

const schema = jsonSchemaOf(z.object({ n: z.number(), list: z.array(z.number()) }));

async function rescue(file: Buffer, encoding?: string) {
  const flags = encoding === undefined ? { key: 'id' } : { key: 'id', encoding };
  const rows = new PlainRows(schema, flags, firstPosition());
  const keys: string[] = [];
  const causes: string[] = [];
  const refused: Uint8Array[] = [];
  for await (const row of rows.read(Readable.from([file]))) {
    try {
      keys.push(row.read().key);
    } catch (error) {
      causes.push(errorMessage(error));
      refused.push(row.bytes());
    }
  }
  return { keys, causes, rest: Buffer.concat([rows.preamble, ...refused]) };
}

it.each([
  ['a bad value', 'id;n\r\n1;"x\r\n""y"""\r\n1;1', 'id;n\n1;"x\r\n""y"""\n'],
  ['too many cells', 'id,n\r2,1,1\r1,1', 'id,n\n2,1,1\n'],
  ['invalid UTF-8', 'id,n\n1,1\n2,\xe9', 'id,n\n2,\xe9\n'],
  ['invalid UTF-8 after a mark', '\xef\xbb\xbfid,n\n1,1\n2,\xe9', 'id,n\n2,\xe9\n'],
  ['an ambiguous NULL', 'sep=,\nid,n\n2,NULL\n1,1', 'id,n\n2,NULL\n'],
  ['a repeated header', 'id,n\nid,n\n1,1', 'id,n\nid,n\n'],
  ['a row with spaces', 'id, n, t\n2,  x, "a,b"\n1, 1, a', 'id, n, t\n2,  x, "a,b"\n'],
  ['a row that lacks a space', 'id, n\r\n2,"x"\r\n1, 1', 'id, n\n2,"x"\n'],
  ['invalid JSON in an array', '[{"id":2,"n":NaN},{"id":1}]', '{"id":2,"n":NaN}\n'],
  ['invalid JSON', '{"id":2,}\n{"id":1}', '{"id":2,}\n'],
  ['a cut text', '{"id":2,"t":"a\\\n{"id":1}', '{"id":2,"t":"a\\\n'],
  ['a cut row', '{"id":2,\r\n{"id":1}\r\n{"id":3,"n":1', '{"id":2,\r\n{"id":3,"n":1\n'],
  ['a row without its end', '{"id":2\n{"id":1,"x":[\n{},\n{}],"y":\n{}}', '{"id":2\n'],
  ['a repeated field', '[{"id":2,"id":3},{"id":1}]', '{"id":2,"id":3}\n'],
  ['no key', '[{"n":2},{"id":1},{\n"n":3}]', '{"n":2}\n{\n"n":3}\n'],
])('goes on after %s, and a second run refuses the same', async (_, file, rest) => {
  const first = await rescue(Buffer.from(file, 'latin1'));
  expect([first.keys, first.rest.toString('latin1')]).toEqual([['1'], rest]);
  expect(await rescue(first.rest)).toEqual({ ...first, keys: [] });
});

it('names the place of each fault without that of the previous one', async () => {
  const { causes } = await rescue(Buffer.from('{"id":1,"list":["x"]}{"id":2,"n":"x"}'));
  expect(causes.map((cause) => cause.split(':')[0])).toEqual(['"list.0"', '"n"']);
});

it('gives rows of another encoding so that the same --encoding reads them', async () => {
  const first = await rescue(Buffer.from('id,n\n1,é', 'latin1'), 'windows-1252');
  expect(first.causes[0]).toContain('"é"');
  expect(await rescue(first.rest, 'windows-1252')).toEqual(first);
});

it('goes on after a line that is no object, but not where rows may be within a row', async () => {
  const { keys, causes } = await rescue(Buffer.from('{"id":1}\nnull "a":{"id":3}\n{"id":2}'));
  expect([keys, causes]).toEqual([['1', '2'], [expect.stringContaining('not begin an object')]]);
  for (const file of ['{"id":\n{"id":1}\n', '[{"id":2,\n{"id":1}]']) {
    await expect(rescue(Buffer.from(file))).rejects.toThrow('the row does not end');
  }
});

it.each([
  ['id,n\n8.0,1', '--types id=number', { 8: { n: 1 } }, ''],
  ['id,n\n8.0,1', '--types id=number --keep-unknown', { 8: { id: 8, n: 1 } }, ''],
  ['t,id\na, 7', '--ignore t', {}, 'begins with a space'],
  ['id,n\n1,12345678901234567.89', '', {}, 'would be rounded'],
  ['id,n\n1,1234567890123456.78', '', {}, 'would be rounded'],
  ['id,n\n1,1234567890123456.75', '', { 1: { n: 1234567890123456.75 } }, ''],
])('reads %j with "%s"', async (file, flags, records, said) => {
  expect(await readRows(file, flags, schema)).toEqual({
    records,
    said: said && (expect.stringContaining(said) as string),
  });
});
