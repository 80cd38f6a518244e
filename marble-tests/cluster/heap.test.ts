/** The young generation of a node stays small, also where Node allows a large one. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

const garbage = new URL('../../dist/adapters/key-value/garbage.js', import.meta.url).href;

/** Makes objects that survive a collection, and prints the largest semi-space in MiB. */
const program = (isTuned: boolean): string => `
  import { setTimeout } from 'node:timers/promises';
  import { getHeapSpaceStatistics } from 'node:v8';
  import { tuneHeap } from '${garbage}';
  if (${isTuned}) tuneHeap();
  const kept = [];
  let bytes = 0;
  for (let step = 0; step < 200; step += 1) {
    kept[step % 50] = Array.from({ length: 1000 }, () => new Array(128).fill(step));
    const space = getHeapSpaceStatistics().find((each) => each.space_name === 'new_space');
    bytes = Math.max(bytes, space.space_used_size + space.space_available_size);
    await setTimeout(15);
  }
  process.stdout.write(String(Math.round(bytes / 2 ** 20)), () => process.exit());
`;

function semiSpaceMiB(isTuned: boolean): number {
  const flags = ['--max-semi-space-size=64', '--input-type=module', '--eval'];
  return Number(execFileSync(process.execPath, [...flags, program(isTuned)]));
}

it('a semi-space stops growing at 16 MiB', () => {
  expect(semiSpaceMiB(false)).toBeGreaterThan(30);
  expect(semiSpaceMiB(true)).toBeOneOf([15, 16]);
});
