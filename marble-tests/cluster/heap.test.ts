/** `tuneHeap` keeps the young generation small, and frees old buffers early. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

const garbage = new URL('../../dist/adapters/key-value/garbage.js', import.meta.url).href;
const collect = new URL('../../dist/adapters/server/monitoring/collect.js', import.meta.url).href;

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

/** Drops 10 MB of old buffers, and prints how many MB are left after up to five seconds. */
const droppingProgram = (isTuned: boolean): string => `
  import { setTimeout } from 'node:timers/promises';
  import { collectYoung } from '${collect}';
  import { tuneHeap } from '${garbage}';
  if (${isTuned}) tuneHeap();
  await setTimeout(1000);
  const kept = [Buffer.alloc(10e6)];
  collectYoung();
  collectYoung();
  kept.pop();
  const leftMB = () => process.memoryUsage().arrayBuffers / 1e6;
  for (let step = 0; step < 100 && leftMB() >= 10; step += 1) await setTimeout(50);
  process.stdout.write(String(leftMB()), () => process.exit());
`;

it('old buffers are freed before V8 would do it', () => {
  // Without these flags, V8 collects when it is idle, or at a limit that depends on the timing.
  const v8Flags = ['--no-memory-reducer', '--initial-old-space-size=256'];
  const flags = [...v8Flags, '--input-type=module', '--eval'];
  const leftMB = (isTuned: boolean): number =>
    Number(execFileSync(process.execPath, [...flags, droppingProgram(isTuned)]));
  expect(leftMB(false)).toBeGreaterThan(10);
  expect(leftMB(true)).toBeLessThan(10);
});
