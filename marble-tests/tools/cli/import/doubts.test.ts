/** A doubtful row is refused before it is written, and the error names the flag that settles it. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { jsonSchemaOf } from '../../../../adapters/data/app/model/json-schema.js';
import { readRows } from './read.js';

const Row = z.object({ city: z.string(), phone: z.string().optional(), n: z.number().optional() });
const schema = jsonSchemaOf(Row);
const oslo = { city: 'Oslo' };

it.each<[file: string, error: string, readings: Record<string, object>]>([
  [
    'id,city\n8.0,Oslo',
    'line 2: "id": "8.0" may be a whole number',
    { '--types id=number': { 8: oslo }, '--types id=text': { '8.0': oslo } },
  ],
  ['id;city\n8,00;Oslo', 'line 2: "id": "8,00" may be', { '--types id=number': { 8: oslo } }],
  [
    'id,city\n8, Oslo',
    'line 2: "city": " Oslo" begins with a space',
    { '--spaces trim': { 8: oslo }, '--spaces keep': { 8: { city: ' Oslo' } } },
  ],
  ['id, city\n8,  Oslo ', '" Oslo " begins with a space', { '--spaces trim': { 8: oslo } }],
  ['id,city,phone\n8,Oslo, ', '"phone": " " begins', { '--spaces trim': { 8: oslo } }],
  ['city,id\nOslo, 8', '"id": " 8" begins with a space', { '--spaces trim': { 8: oslo } }],
  ['id,city\n8 ,Oslo', '"id": "8 " ends with a space', { '--spaces trim': { 8: oslo } }],
  [
    '"id","city","phone"\n"8","Oslo",""',
    'line 2: "phone": "" is ambiguous',
    { '--null ""': { 8: oslo }, '--null=': { 8: { ...oslo, phone: '' } } },
  ],
  ['"id","city","phone"\n8,"Oslo",""', '"phone": "" is ambiguous', { '--null ""': { 8: oslo } }],
])('refuses %j, until a flag settles it', async (file, error, readings) => {
  const { records, said } = await readRows(file, '', schema);
  expect([records, said]).toEqual([{}, expect.stringContaining(error)]);
  for (const [flags, expected] of Object.entries(readings)) {
    expect(said).toContain(flags.startsWith('--null') ? '--null' : flags);
    expect(await readRows(file, flags, schema)).toEqual({ records: expected, said: '' });
  }
});

it.each<[string, object]>([
  ['id,city\n8," Oslo"', { 8: { city: ' Oslo' } }],
  ['id,city,n\n8,Oslo , 1', { 8: { city: 'Oslo ', n: 1 } }],
  ['id,city,phone\n8,Oslo,""', { 8: { ...oslo, phone: '' } }],
  ['"id","city","phone","n"\n8,"Oslo","",', { 8: { ...oslo, phone: '' } }],
  ['"id","city"\n"8",""', { 8: { city: '' } }],
  ['{"id":"8.0","city":" Oslo"}', { '8.0': { city: ' Oslo' } }],
])('has no doubt about %j', async (file, records) => {
  expect(await readRows(file, '', schema)).toEqual({ records, said: '' });
});

it.each(['id\n8.0', '{"id":8.0}'])('refuses the key of %j also for a text field', async (file) => {
  const withId = jsonSchemaOf(z.object({ id: z.string() }));
  expect((await readRows(file, '', withId)).said).toContain('keep it with --types id=text');
});

it.each(['--ignore fone', '--types fone=text', '--rename fone=phone'])(
  'refuses %s before any row if the file lacks that column',
  async (flags) => {
    for (const file of ['id,city\n8,Oslo', '{"id":8,"city":"Oslo"}']) {
      const { records, said } = await readRows(file, flags, schema);
      expect(records).toEqual({});
      expect(said).toMatch(/^line 1: "fone" is no column in .*--allow-absent$/);
      expect((await readRows(file, `${flags} --allow-absent`, schema)).records).toEqual({
        8: oslo,
      });
    }
  },
);

it('lets an option name a field of the schema, or a column of a later JSON row', async () => {
  const file = '{"id":1,"city":"Oslo"}\n{"id":2,"city":"Oslo","old":1}';
  expect(await readRows(file, '--ignore old,phone', schema)).toEqual({
    records: { 1: oslo, 2: oslo },
    said: '',
  });
});

const numbered = 'id,city,n\n1,Oslo,3\n2,Rome,4\n4,Bern,5\n';
const named = 'id,city,n\nlamp,Oslo,0.1\ndesk,Rome,0.2\nsofa,Bern,5\n';

it.each([
  `${numbered}Total,,12`,
  `${numbered}TOTAL:,all,12\n5,Kyiv,1`,
  `${numbered}Average,,4`,
  `${numbered}Yhteensä,,12`,
  `${numbered}7,,12`,
  `${numbered}5,Grand total,12`,
  `${named}Summe,,5.3`,
  `${named}Razem,,5.3`,
  `${named}Furniture Total,,9`,
  'id,n\nlamp,3\ndesk,4\nsofa,5\nTotal,12',
  '\n{"id":1,"n":3}\n{"id":2,"n":4}\n{"id":3,"n":5}\n{"id":"All","n":12}',
])('refuses the row of sums in %j', async (file) => {
  const { records, said } = await readRows(file, '', schema);
  expect(Object.keys(records)).toHaveLength(3);
  expect(said).toMatch(/^line 5: ".+" looks like a row that sums up .*--keep-sums/);
  expect((await readRows(file, '--keep-sums', schema)).said).toBe('');
});

it('refuses a row of sums above the others', async () => {
  const { said } = await readRows('id,city,n\nTotal,,3\n1,Oslo,3', '', schema);
  expect(said).toContain('line 2: "Total" looks like');
});

it.each([
  `${numbered}5,,12`,
  `${numbered}5,Total,1`,
  `${numbered}admin,Kyiv,12`,
  `${named}total,Paris,1`,
  `${named}sku-4,,5.3`,
  'id,n\na,1\nb,2\nc,3',
  'id,city,n\n1,Oslo,1\n2,Rome,2\n3,,3',
])('takes the last row of %j as a record', async (file) => {
  expect((await readRows(file, '', schema)).said).toBe('');
});
