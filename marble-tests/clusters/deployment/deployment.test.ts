/**
 * `npm run test:deployment`. `RXRAFT_SEED`: the seed, default 1. `RXRAFT_SEEDS`: a range of seeds
 * instead, such as `1-100`.
 *
 * The tests of this folder run whole nodes under load, with their storage, servers, WebSockets and
 * commands for administrators. Time, random numbers, files, TCP and DNS are simulated, and a
 * simulated file replaces SQLite (page-file.ts).
 *
 * The scenarios interrupt snapshots at each step, fill, lose and damage disks, freeze and move
 * nodes, change members and programs, and restore backups. Apps also get slow, looping and crashing
 * code, jumping clocks and slow links.
 *
 * Requests must be linearizable, commands and timers must apply once, and live queries and archives
 * must equal the data at some revision.
 */
import { describe, expect, it } from 'vitest';
import { shuffleDuties } from '../../node/replica/shuffled-duties.js';
import { faults, simulateDeployment } from './scenarios.js';
import { inCampaign, seeds } from '../../search.js';

describe.each(seeds)('a deployment with seed %i', (seed) => {
  it.each([...faults, ...inCampaign('mixed' as const)])('survives %s', async (fault) => {
    await simulateDeployment(fault, seed);
  });

  it('recognizes an old disk after the nodes have moved', async () => {
    await simulateDeployment(['a rolling move', 'an old disk'], seed);
  });

  it('takes the same steps in each run', async () => {
    const run = () => simulateDeployment(['a move of all nodes', 'a recovery from one node'], seed);
    expect(await run()).toBe(await run());
  });

  it('does the same with its duties in any order', async () => {
    const shuffled = shuffleDuties(seed);
    await simulateDeployment('mixed', seed);
    expect(shuffled).toHaveBeenCalled();
  });
});
