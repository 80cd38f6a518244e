/** A CSV header may have another letter case than the fields, if it can't be meant as written. */
import { Command } from 'commander';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { table } from '../../../../adapters/data/app/index.js';
import type { RowFlags } from '../../../../adapters/tools/cli/import/row-flags.js';
import { addRowFlags } from '../../../../adapters/tools/cli/import/row-flags.js';
import { openApp } from './app.js';

const text = z.string();
const tables = {
  people: table(z.object({ id: z.int(), name: text, note: text.nullish() })),
  drafts: table(z.object({ id: text, paidAt: z.number(), note: text.nullable() }).partial()),
  loose: table(z.looseObject({ name: text })),
  twins: table(z.object({ url: text, URL: text }).partial()),
  caught: table(z.object({ id: text.catch('none') })),
  filled: table(z.object({ id: z.preprocess((id) => id ?? 'none', text) })),
  mapped: table(
    z.preprocess(
      (row: Record<string, unknown>) => ({ ...row, name: row['name'] ?? row['NAME'] }),
      z.looseObject({ name: text }),
    ),
  ),
  fallen: table(v.object({ id: v.fallback(v.string(), 'none'), note: v.nullish(v.string()) })),
  untyped: table(z.unknown()),
};

/** `load('people --key id', 'id,name\n1,Ann')` resolves with the records of all tables. */
async function open() {
  const app = await openApp(tables);
  return async (line: string, file: string) => {
    const command = addRowFlags(new Command()).option('--keep-unknown').argument('<table>');
    const rows = command.parse(line.split(' '), { from: 'user' }).opts<RowFlags>();
    await app.load(file, { table: command.args[0], rows, keepsUnknown: rows.keepUnknown });
    return app.records();
  };
}

const ann = { id: 1, name: 'Ann' };

describe('a file that is refused as written', () => {
  it.each([
    ['people --key id', 'ID,NAME,NOTE\n001,Ann,', { 1: { ...ann, note: null } }],
    ['people --key ID', 'ID,NAME\n001,Ann', { 1: ann }],
    ['people --key ID', 'ID,name\n1,Ann', { 1: ann }],
    ['people --key ID', 'id,name\n1,Ann', { 1: ann }],
    ['people --key id', '\ufeffsep=;\r\nA,B; Id; Name\r\n; 1; Ann', { 1: ann }],
    ['people --key id --keep-unknown', 'ID,NAME,AGE\n1,Ann,7', { 1: { ...ann, AGE: '7' } }],
    ['people --key id --keep-unknown', 'id,NAME\n1,Ann', { 1: ann }],
    ['people --key id --rename who=name', 'id,WHO\n1,Ann', { 1: ann }],
    ['people --key id --rename NOTE=name', 'ID,NOTE\n1,Ann', { 1: ann }],
    ['people --key id --ignore age', 'id,name,AGE\n1,Ann,7', { 1: ann }],
    ['people --key id --ignore NOTE', 'id,name,note\n1,Ann,x', { 1: ann }],
    ['loose --key id --ignore age', 'id,name,AGE\n1,Ann,7', { 1: { name: 'Ann' } }],
    ['people --key id --ignore note', 'ID,NAME,NOTE\n1,Ann,x', { 1: ann }],
    ['people --key id --ignore Name', 'ID,NAME,Name\n1,Ann,Annie', { 1: ann }],
    ['drafts --key id --types paidAt=ms', 'ID,PAIDAT\na,1970-01-01', { a: { id: 'a', paidAt: 0 } }],
    ['drafts --key no --types PAIDAT=ms', 'NO,PAIDAT\na,1970-01-01', { a: { paidAt: 0 } }],
    [
      'drafts --key ID',
      'ID,NOTE\na,\nb,x',
      { a: { id: 'a', note: null }, b: { id: 'b', note: 'x' } },
    ],
    ['loose --key ID', 'ID,NAME,AGE\n1,Ann,7', { 1: { name: 'Ann', AGE: '7' } }],
    ['twins --key id', 'ID,url,URL\n1,a,b', { 1: { url: 'a', URL: 'b' } }],
  ])('is matched: %s of %j', async (line, file, records) => {
    const load = await open();
    expect(await load(line, file)).toEqual(records);
  });

  it.each([
    ['people --key id', 'ID,Id,name\n1,1,Ann', 'line 1: "id" matches the columns "ID", "Id"'],
    ['people --key id', '\nid,NAME,Name\n1,a,b', 'line 2: "name" matches the columns "NAME", "N'],
    ['drafts --key id', 'id,NOTE,Note\n1,,b', '"note" matches the columns "NOTE", "Note"'],
    ['people --key id --ignore x', 'ID,name,x,X\n1,Ann,a,b', 'would drop the field X'],
    ['people --key id --ignore ab', 'id,name,AB,Ab\n1,Ann,a,b', '"ab" matches the columns'],
    ['people --key id --rename ab=name,aB=note', 'id,AB\n1,a', '"AB" matches the options for "ab"'],
    ['people --key id', 'id,name,NAME\n1,Ann,Annie', 'would drop the field NAME'],
    ['twins --key id', 'id,Url\n1,a', '"Url" matches the fields "url", "URL"'],
    ['twins --key id', 'id,url,Url\n1,a,b', '"Url" matches the fields "url", "URL"'],
    ['untyped --key id', 'ID,NAME\n1,Ann', '"id" is not among "ID", "NAME"'],
  ])('stays refused if it is ambiguous: %s of %j', async (line, file, cause) => {
    const load = await open();
    await expect(load(line, file)).rejects.toThrow(cause);
  });

  it('stays refused if only a row after the first 10,000 shows that', async () => {
    const load = await open();
    const empty = Array.from({ length: 10_000 }, (_, at) => `k${at},\n`);
    await expect(load('drafts --key no', `no,NOTE\n${empty.join('')}a,x`)).rejects.toThrow(
      'would drop the field NOTE: correct it, or leave it out. See --rename',
    );
  });
});

describe('a file that is valid as written', () => {
  it.each([
    ['people --key id --keep-unknown', 'id,name,NOTE\n1,Ann,x', { 1: { ...ann, NOTE: 'x' } }],
    ['people --key id --keep-unknown', 'id,name,Name\n1,Ann,x', { 1: { ...ann, Name: 'x' } }],
    ['people --key id', 'id,name,NOTE,Note\n1,Ann,,', { 1: ann }],
    ['people --key id --null -', 'id,name,NOTE\n1,Ann,-', { 1: ann }],
    ['people --key ID', 'ID,id,name\nx,1,Ann', { x: ann }],
    ['drafts --key ID', 'ID,note\na,x', { a: { note: 'x' } }],
    ['caught --key ID', 'ID\na', { a: { id: 'none' } }],
    ['filled --key ID', 'ID\na', { a: { id: 'none' } }],
    ['mapped --key id', 'id,NAME\na,Ann', { a: { name: 'Ann', NAME: 'Ann' } }],
    ['fallen --key ID', 'ID,NOTE\na,', { a: { id: 'none' } }],
    [
      'untyped --key ID --types ID=text,NAME=text',
      'ID,NAME\n1,Ann',
      { 1: { ID: '1', NAME: 'Ann' } },
    ],
  ])('is not matched: %s of %j', async (line, file, records) => {
    const load = await open();
    expect(await load(line, file)).toEqual(records);
  });

  it('is not matched if its record has the unknown field already', async () => {
    const load = await open();
    await load('drafts --key no --keep-unknown', 'no,NOTE\na,x');
    expect(await load('drafts --key no', 'no,NOTE\na,x')).toEqual({ a: { NOTE: 'x' } });
  });

  it('is not matched if the text of --null spans the end of the first 64 KiB', async () => {
    const load = await open();
    const start = 'no,note,PAIDAT\na,';
    const note = 'x'.repeat((64 << 10) - start.length - ',NU'.length);
    expect(await load('drafts --key no --null NULL', `${start}${note},NULL`)).toEqual({
      a: { note },
    });
  });
});
