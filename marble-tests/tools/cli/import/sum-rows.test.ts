/** A row of sums and a footer are refused, and a record that only resembles one is stored. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { jsonSchemaOf } from '../../../../adapters/data/app/model/json-schema.js';
import { readRows } from './read.js';

const Row = z.object({ name: z.string(), fee: z.number(), qty: z.number() }).partial();
const people = 'id,fee\nAnn,10\nBob,20\n';
const items = 'id,name,fee,qty\n1,Noodles,8,1\n2,Rice,5,1\n';

function read(file: string, flags = '') {
  return readRows(file, flags, jsonSchemaOf(Row));
}

it.each([
  [`${people}Cy,5\nTotal (EUR),35`, 'Total (EUR)'],
  [`${people}Total amount,30`, 'Total amount'],
  [`${people}Total amount,31`, 'Total amount'],
  [`${people}Total of all members,30`, 'Total of all members'],
  [`${people}Average,15`, 'Average'],
  [`${people}Total,31`, 'Total'],
  ['id,fee\nTotal,30\nAnn,10\nBob,20', 'Total'],
  ['id,fee\nApple,3\nFruit total,3', 'Fruit total'],
  ['id;name;fee;qty\n1;a;1,50;2\n2;b;2,50;4\nErgebnis;;4,00;3', 'Ergebnis'],
  [`${items}Gesamtergebnis,,14,`, 'Gesamtergebnis'],
  [`${items}Summe netto,,14,`, 'Summe netto'],
  [`${items}Yhteensä,,13,7`, 'Yhteensä'],
  [`${items}Total,Total,14,3`, 'Total'],
  ['id,name,fee\nk1,a,1\nk2,b,2\nk3,Total,3', 'Total'],
  ['id,name,fee\n1,a,10\n2,Subtotal,10', 'Subtotal'],
])('refuses the row of sums in %j', async (file, label) => {
  const { records, said } = await read(file);
  expect(said).toContain(`"${label}" looks like a row that sums up`);
  expect(records).not.toHaveProperty([label]);
  expect((await read(file, '--keep-sums')).said).toBe('');
});

it.each([
  `${items}Source: ERP export,,,`,
  `${items}Exported on 2026-03-04,,,`,
  `${people}Source: ERP export,`,
  `${people}* without tax,`,
])('refuses the footer of %j', async (file) => {
  expect((await read(file)).said).toMatch(/^line 4: ".+" looks like a note .*--keep-sums/);
  expect((await read(file, '--keep-sums')).said).toBe('');
});

const fees = 'id;name;fee\n1;Tee;1,50\n2;Kaffee;2,50\n';
const dishes = 'id,name,fee\nnoodles,Wok,8\nrice,Pot,5\n';

it.each([
  [`${fees}MwSt;;0,76`, `${fees}3;;0,76`],
  [`${fees}zzgl. 19% MwSt.;;0,76`, `${fees}3a;;0,76`],
  [`${fees}ALV 24%;;0,96`, `${fees}3;ALV 24%;0,96`],
  [`${fees}Toimitus;Posti;`, `${fees}admin;Root;0`],
  [`${fees}Versand;DHL;4,90`, `${fees}3;Versand;4,90`],
  ['id,name,fee\nA-1,a,1\nA-2,b,2\nToimitus,,5', 'id,name,fee\nann1,a,1\nbob2,b,2\ncy,c,'],
  [`${dishes}VAT (20%),,2.6`, `${dishes}soup,,2.6`],
  [`${dishes}Shipping & handling,,4`, `${dishes}Shipping box,,4`],
  [`${dishes}Discount,10%,-1.3`, `${dishes}Discount,Voucher,-1.3`],
  [`${dishes}Nettobetrag,,10.92`, `${dishes}Netzteil,,10.92`],
  [`${dishes}Gross,,15.6`, `${people}Gross,7`],
  [`${people}Sales tax,2.4`, `${people}Porto,2.4`],
  [`${people}Net,30`, `${people}Iva,3`],
])('refuses the footer of %j, but stores %j', async (file, correct) => {
  const { records, said } = await read(file);
  expect(Object.keys(records)).toHaveLength(2);
  expect(said).toMatch(/^line 4: ".+" looks like a footer.*--keep-sums/);
  for (const stored of [await read(file, '--keep-sums'), await read(correct)]) {
    expect([Object.keys(stored.records).length, stored.said]).toEqual([3, '']);
  }
});

it.each([
  [`${fees};MwSt;0,76`, ''],
  [`${fees}MwSt;;0,76`, '--types id=number'],
])('names the footer of %j, and not its invalid key', async (file, flags) => {
  expect((await read(file, flags)).said).toMatch(/^line 4: "MwSt" looks like a footer.*the row$/);
});

it.each([
  [`${items},Summe,13,2`, ''],
  [`${items}Summe,,13,2`, '--types id=number'],
])('names the row of sums in %j, and not its invalid key', async (file, flags) => {
  expect((await read(file, flags)).said).toBe(
    'line 4: "Summe" looks like a row that sums up others: delete the row',
  );
});

it('names a row of units below the header', async () => {
  expect((await read('id,fee\n,EUR\n1,2')).said).toMatch(/^line 2: .*a row of sums or units$/);
});

it('asks for the key of a record that has none', async () => {
  expect((await read(`${items},Dim sum,6,1`)).said).toContain('each row needs');
});

it.each([
  'id,name,fee\n1,Shell,10\n2,Total,10\n3,BP,7',
  'id,name,fee,qty\n1,Noodles,8,1\n2,Dim sum,6,1',
  'id,fee,qty\nNoodles,8,1\nDim sum,6,1',
  `${items}3,Dim sum,6,2`,
  `${items}3,Dim sum,,1`,
  `${items}3,,,`,
  `${people}Total Recall,7`,
  `${people}Mary Ann,`,
  'id\n1\n2\nadmin',
  'id\nsum\ntotal',
])('stores each row of %j', async (file) => {
  const { records, said } = await read(file);
  expect([Object.keys(records).length, said]).toEqual([file.split('\n').length - 1, '']);
});
