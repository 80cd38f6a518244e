/** Measures what the operator and the loop cost in addition to direct calls. */
import { fileURLToPath } from 'node:url';
import { lineProcess } from '../line-process.js';
import type { Part } from '../part.js';
import { alternate } from '../rounds.js';
import { rowOf } from '../row.js';
import { eventsPerProposal } from './contenders.js';
import type { Variant } from './worker.js';

const variants: readonly Variant[] = ['direct', 'operator', 'loop'];

/** The proposals of a round. Its log stays below 100,000 entries. */
const count = 90_000;

export const operatorPart: Part = {
  name: 'operator',
  about: 'a proposal to a single node, by direct calls, through the operator, and through the loop',
  async run({ effort, progress }) {
    const worker = fileURLToPath(new URL('worker.js', import.meta.url));
    const workers = variants.map((variant) => lineProcess(process.execPath, [worker, variant]));
    const proposals = count * effort.share;
    try {
      const times = await alternate(
        workers.map((each) => async () => {
          const [time = NaN] = await each.ask(String(proposals));
          return time / proposals;
        }),
        effort,
        (round) => progress(`round ${round} of ${effort.rounds}`),
      );
      const [direct = [], operator = [], loop = []] = times;
      const above = (times: readonly number[], per: number): number[] =>
        times.map((time, at) => (time - (direct[at] ?? NaN)) / per);
      const perEvent = above(operator, eventsPerProposal);
      const heading = { part: 'operator', unit: 'ns' as const };
      const baseline = { name: 'direct', values: direct };
      return [
        rowOf({ ...heading, case: 'a proposal by direct calls' }, direct),
        rowOf({ ...heading, case: 'through raft(config)' }, operator, baseline),
        rowOf({ ...heading, case: 'additional cost of an event' }, perEvent),
        rowOf({ ...heading, case: 'through loop(…)' }, loop, baseline),
        rowOf({ ...heading, case: 'additional cost of a proposal' }, above(loop, 1)),
      ];
    } finally {
      for (const each of workers) each.stop();
    }
  },
};
