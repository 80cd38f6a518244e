/** Replays traces of simulated clusters: the model and the simulator must both accept each run. */
import { expect, it } from 'vitest';
import { simulate } from '../../adapters/tools/index.js';
import { traced } from '../../adapters/trace/trace.js';
import { raft } from '../../lib/index.js';
import type { Line } from './line.js';
import type { Summary } from './model.js';
import { Model } from './model.js';
import { faults } from './simulation.js';

const seeds = Number(process.env['RXRAFT_TRACES'] ?? 40);

interface Verdicts {
  readonly simulator: unknown;
  readonly model: unknown;
  readonly summary: Summary;
}

/** The violations of the simulator and of the model, or null. */
async function tracedRun(seed: number, nodes: number): Promise<Verdicts> {
  const model = new Model();
  let refusal: unknown = null;
  const write = (line: string): void => {
    if (refusal !== null) return;
    try {
      model.take(line);
    } catch (error) {
      refusal = error;
    }
  };
  const simulator = await simulate({
    seed,
    nodes,
    faults,
    steps: 300 * nodes,
    shrinkRuns: 0,
    core: (config, turn) => traced(raft(config, turn), { ...config, write }),
  }).then(
    () => null,
    (violation: unknown) => violation,
  );
  return { simulator, model: refusal, summary: model.summary };
}

it(`the model accepts ${seeds} runs of the simulator`, { timeout: 600_000 }, async () => {
  const counts = new Map<Line['event'], number>();
  for (let seed = 1; seed <= seeds; seed += 1) {
    const nodes = [3, 5, 7, 2, 3, 4][seed % 6] ?? 3;
    const { simulator, model, summary } = await tracedRun(seed, nodes);
    expect([simulator, model], `seed ${seed} of ${nodes} nodes`).toEqual([null, null]);
    for (const [event, count] of summary.events) {
      counts.set(event, (counts.get(event) ?? 0) + count);
    }
  }
  const rare = ['becomeLeader', 'receiveSnapshot', 'restore', 'configuration'] as const;
  for (const event of rare) expect(counts.get(event), event).toBeGreaterThan(seeds / 5);
});

it('a configuration applies when it is reported, before its entry', async () => {
  let configurations = 0;
  for (let seed = 60; seed < 80; seed += 1) {
    const { model, summary } = await tracedRun(seed, 1);
    expect(model, `seed ${seed}`).toBeNull();
    configurations = Math.max(configurations, summary.events.get('configuration') ?? 0);
  }
  expect(configurations).toBeGreaterThan(3);
});
