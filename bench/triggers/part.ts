/**
 * Measures what triggers cost: for other tables, for their own, and during a pass.
 * `RXRAFT_BENCH_BUILD` names another built checkout, which then also runs the app without triggers.
 */
import { cpSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { freeAddresses } from '../cluster/node-process.js';
import { inFolder } from '../cluster/part.js';
import type { Context, Part } from '../part.js';
import { alternate } from '../rounds.js';
import type { Heading, Row } from '../row.js';
import { rowOf } from '../row.js';
import type { Load } from './node.js';
import { Shop } from './shop.js';

const loads = [
  { title: '1 caller', callers: 1, writes: 1 },
  { title: '256 callers', callers: 256, writes: 1 },
  { title: '4 callers of 100 writes', callers: 4, writes: 100 },
];
const storedRecords = 100_000;

/** The rates of each round. */
interface PassRates {
  readonly callers: number;
  readonly during: number[];
  readonly after: number[];
  readonly records: number[];
}

export const triggersPart: Part = {
  name: 'triggers',
  about: 'commands on three nodes with a trigger, with the same writes by hand, and during a pass',
  run: async (context) => [
    ...(await inFolder((folder) => writeRows(folder, context))),
    ...(await inFolder((folder) => passRows(folder, context))),
  ],
};

function heading(title: string): Heading {
  return { part: 'triggers', case: title, unit: 'perSecond' };
}

async function writeRows(folder: string, { effort, progress }: Context): Promise<Row[]> {
  const addresses = await freeAddresses(9);
  const other = process.env['RXRAFT_BENCH_BUILD'];
  const shop = new Shop(join(folder, 'trigger'), addresses.slice(0, 3), { hasTrigger: true });
  const plain = new Shop(join(folder, 'plain'), addresses.slice(3, 6));
  const baselines = new Map([['no triggers', plain]]);
  if (other) {
    const build = pathToFileURL(join(other, 'dist/')).href;
    baselines.set(other, new Shop(join(folder, 'other'), addresses.slice(6), { build }));
  }
  const compare = (
    contenders: [Shop, Load['name']][],
    load: (typeof loads)[number],
  ): Promise<number[][]> =>
    alternate(
      contenders.map(([each, name]) => async () => {
        const [rate = NaN] = await each.ask('load', { ...load, name, ms: 400 * effort.share });
        return rate;
      }),
      { rounds: Math.min(effort.rounds, 9), warmUp: 3 },
      (round) => progress(`${load.title}, round ${round}`),
    );
  try {
    const rows: Row[] = [];
    await shop.ask('verify');
    // These come first, while all clusters have done the same work.
    for (const load of loads) {
      const shops = [shop, ...baselines.values()];
      const [own = [], ...others] = await compare(
        shops.map((each) => [each, 'plain']),
        load,
      );
      for (const [at, name] of [...baselines.keys()].entries()) {
        const title = heading(`another table, ${load.title}`);
        rows.push(rowOf(title, own, { name, values: others[at] ?? [] }));
      }
    }
    for (const load of loads) {
      const [own = [], values = []] = await compare(
        [
          [shop, 'triggered'],
          [shop, 'byHand'],
        ],
        load,
      );
      rows.push(rowOf(heading(`a trigger, ${load.title}`), own, { name: 'by hand', values }));
    }
    await shop.ask('verify');
    return rows;
  } finally {
    await Promise.all([shop, ...baselines.values()].map((each) => each.stop()));
  }
}

/** Each round deploys the trigger onto a copy of the same full table. */
async function passRows(filled: string, { effort, progress }: Context): Promise<Row[]> {
  const addresses = await freeAddresses(3);
  const first = new Shop(filled, addresses);
  try {
    await first.ask('fill', storedRecords);
    await first.ask('leads');
  } finally {
    await first.stop();
  }
  const all = [256, 16, 1, 0].map((callers): PassRates => ({
    callers,
    during: [],
    after: [],
    records: [],
  }));
  for (let round = 1; round <= Math.min(effort.rounds, 3); round += 1) {
    progress(`a pass, round ${round}`);
    await inFolder((folder) => {
      // The lock of a folder is a socket.
      cpSync(filled, folder, { recursive: true, filter: (path) => !statSync(path).isSocket() });
      const shop = new Shop(folder, addresses, { hasTrigger: true });
      return measurePass(shop, all, 1000 * effort.share).finally(() => shop.stop());
    });
  }
  return all.reverse().flatMap(({ callers, during, after, records }) => {
    const who = callers === 1 ? '1 caller' : `${callers} callers`;
    const pass = rowOf(heading(`records of a pass, ${who}`), records);
    if (callers === 0) return [pass];
    const baseline = { name: 'after it', values: after };
    return [rowOf(heading(`commands during a pass, ${who}`), during, baseline), pass];
  });
}

async function measurePass(shop: Shop, all: readonly PassRates[], ms: number): Promise<void> {
  const load = { name: 'triggered', writes: 1, ms, maxPassed: storedRecords / 10 } as const;
  const warmUp = { ...load, callers: 64, ms: 3000 };
  await shop.ask('load', warmUp);
  for (const { callers, during, records } of all) {
    const [rate = NaN, passRate = NaN, passed = 0] = await shop.ask('load', { ...load, callers });
    if (passed === 0 || passed >= storedRecords) throw new Error('a load has missed the pass');
    during.push(rate);
    records.push(passRate);
  }
  await shop.ask('verify');
  for (const { callers, after } of all.filter((each) => each.callers > 0)) {
    const [rate = NaN] = await shop.ask('load', { ...load, callers });
    after.push(rate);
  }
}
