/** Changes each field of each line of a trace. The model must reject nearly all changes. */
import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it } from 'vitest';
import { Random } from '../../adapters/tools/testing/simulation/faults.js';
import type { Line } from '../trace/line.js';
import { broken, replaced, runs } from '../trace/tampering.js';

/** The paths to all numbers, texts and flags of a line. */
function leavesOf(value: unknown, path: readonly string[] = []): (readonly string[])[] {
  if (value === null || typeof value !== 'object') return [path];
  return Object.entries(value).flatMap(([key, each]) => leavesOf(each, [...path, key]));
}

function changed(value: unknown, random: Random): unknown {
  if (typeof value === 'number') return value > 0 && random.chance(0.5) ? value - 1 : value + 1;
  if (typeof value === 'boolean') return !value;
  return value === 'b' ? 'c' : 'b';
}

/** A changed message can equal another one that was sent to this node. */
function wasSent(line: Line, before: readonly Line[]): boolean {
  if (line.event !== 'receive') return false;
  const { node, message } = line;
  return before.some(
    (each) =>
      each.event === 'send' && each.to.includes(node) && isDeepStrictEqual(each.message, message),
  );
}

/** A call without entries is valid after any position of the leader's log. */
function movesHeartbeat(line: Line, path: readonly string[]): boolean {
  if (line.event !== 'send' && line.event !== 'receive') return false;
  if (line.message.type !== 'appendEntriesCall') return false;
  return line.message.entries.list.length === 0 && path.join(' ') === 'message entries after index';
}

/** Changes that are also valid, or that have no consequence. */
const unchecked = [
  /^persist hardState$/,
  /^persisted sequence$/,
  /^send to/,
  /^configuration index$/,
  /^send message (round|refused|commitIndex|lastPosition)/,
  /^receive message round$/,
  // Of a compacted configuration.
  /^configuration index$/,
];

describe('a change of one field', () => {
  it('is rejected, except for a few without consequence', () => {
    const random = new Random(1);
    const unnoticed: string[] = [];
    let noticed = 0;
    for (let count = 0; count < 200; count += 1) {
      const lines = random.pick(runs.filter((each) => each.length < 2500)) ?? [];
      const at = random.below(lines.length);
      const line = structuredClone(lines[at]) as unknown as Record<string, unknown>;
      const path = random.pick(leavesOf(line)) ?? [];
      let holder = line;
      for (const key of path.slice(0, -1)) holder = holder[key] as Record<string, unknown>;
      const key = path.at(-1) ?? '';
      holder[key] = changed(holder[key], random);
      const result = line as unknown as Line;
      if (key === 'from' && wasSent(result, lines.slice(0, at))) continue;
      if (broken(replaced(lines, at, result)) !== null) noticed += 1;
      else if (!movesHeartbeat(result, path))
        unnoticed.push(`${lines[at]?.event ?? ''} ${path.join(' ')}`);
    }
    expect(unnoticed.filter((each) => !unchecked.some((one) => one.test(each)))).toEqual([]);
    expect(noticed).toBeGreaterThan(185);
  });
});
