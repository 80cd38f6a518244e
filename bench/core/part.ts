/**
 * Measures the core without I/O: each case with 3 and 5 nodes, and with empty commands and 128
 * bytes. With `--peers` it also measures the crate noraft. Our core takes more steps for a
 * proposal: it acknowledges an entry only after `persisted`, and emits it with `apply`.
 */
import { fileURLToPath } from 'node:url';
import type { LineProcess } from '../line-process.js';
import { lineProcess } from '../line-process.js';
import type { Context, Part } from '../part.js';
import { noraft } from '../peers/noraft.js';
import { alternate } from '../rounds.js';
import type { Row } from '../row.js';
import { rowOf } from '../row.js';
import type { CoreCase, Payload } from './cases.js';
import { coreCases } from './cases.js';

/** The entries or heartbeats of a round. */
const counts: Record<CoreCase, number> = {
  single: 40_000,
  merged: 900_000,
  apart: 20_000,
  terms: 4_000,
  heartbeat: 60_000,
};

const payloads: readonly Payload[] = ['void', '128 bytes'];

export const corePart: Part = {
  name: 'core',
  about: 'the core without I/O: CPU time of one entry or one heartbeat round',
  async run(context) {
    const worker = fileURLToPath(new URL('worker.js', import.meta.url));
    const own = payloads.map((payload) => lineProcess(process.execPath, [worker, payload]));
    const peer = context.peers ? noraft(context) : null;
    const all = peer === null ? own : [...own, peer];
    try {
      const rows: Row[] = [];
      for (const size of [3, 5]) {
        for (const name of Object.keys(coreCases) as CoreCase[]) {
          rows.push(...(await rowsOf(context, all, name, size)));
        }
      }
      return rows;
    } finally {
      for (const each of all) each.stop();
    }
  },
};

/** The contenders are rxraft with each payload, and noraft if it is installed. */
async function rowsOf(
  { effort, progress }: Context,
  contenders: readonly LineProcess[],
  name: CoreCase,
  size: number,
): Promise<Row[]> {
  const title = `${coreCases[name]}, ${size} nodes`;
  const count = (at: number): number => {
    // noraft takes 50 times as long with many terms.
    const few = name === 'terms' && at === payloads.length ? 0.1 : 1;
    return Math.max(100, Math.round((counts[name] * effort.share * few) / 100) * 100);
  };
  const times = await alternate(
    contenders.map((contender, at) => async () => {
      const [time = NaN] = await contender.ask(`${name} ${size} ${count(at)}`);
      return time / count(at);
    }),
    effort,
    (round) => progress(`${title}: round ${round} of ${effort.rounds}`),
  );
  const baseline = times[payloads.length];
  return payloads.flatMap((payload, at) => {
    if (name === 'heartbeat' && payload !== 'void') return [];
    const heading = { part: 'core', case: `${title}, ${payload}`, unit: 'ns' } as const;
    const values = times[at] ?? [];
    return [rowOf(heading, values, baseline && { name: 'noraft', values: baseline })];
  });
}
