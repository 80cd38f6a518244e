/** Long traces with constant memory, and incomplete lines of killed processes. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseLine } from './line.js';
import { Model } from './model.js';
import { replayNodes } from './replay.js';
import { linesOfFile } from './trace-lines.js';
import { scriptedRun } from './simulation.js';
import { SentMessages } from './world.js';

describe('what was sent', () => {
  it('is kept within a limited window', () => {
    const messages = new SentMessages(100);
    for (let number = 0; number < 1000; number += 1) {
      messages.add(`message ${number}`);
      expect(messages.has(`message ${Math.max(0, number - 99)}`)).toBe(true);
      expect(messages.size).toBeLessThanOrEqual(200);
    }
    expect(messages.has('message 0')).toBe(false);
    expect(messages.has('message 1000')).toBe(false);
  });
});

/** A long run with snapshots, some elections, and a node that was stopped for long. */
function longRun(): readonly string[] {
  const cluster = scriptedRun({ profile: { snapshotEntries: 5, writeMs: 5 } });
  for (let round = 0; round < 12; round += 1) {
    const leader = cluster.leader();
    const away =
      round % 3 === 0 ? leader : (cluster.initialVoters.find((id) => id !== leader) ?? '');
    cluster.member(away).crash();
    for (let count = 0; count < 25; count += 1) {
      cluster.propose(cluster.leader());
      cluster.advance(30);
    }
    cluster.member(away).start();
    cluster.advance(2000);
  }
  return cluster.lines;
}

describe('what was in the logs', () => {
  it('is kept as long as it is needed', () => {
    const lines = longRun();
    const [whole, short] = [new Model(), new Model(20)];
    let most = 0;
    for (const line of lines) {
      const parsed = parseLine(line);
      whole.takeLine(parsed, line);
      short.takeLine(parsed, line);
      most = Math.max(most, short.remembered);
    }
    expect(whole.remembered).toBeGreaterThan(300);
    expect(most).toBeLessThan(60);
    expect(short.summary).toEqual(whole.summary);
  });
});

describe('a trace in a file', () => {
  it('is read line by line, also if a chunk ends within a line', () => {
    const folder = mkdtempSync(join(tmpdir(), 'rxraft-lines-'));
    const path = join(folder, 'trace.jsonl');
    const lines = Array.from(
      { length: 30_000 },
      (_, at) => `Zeile ${at}: ${'ü€😀'.repeat(at % 9)}`,
    );
    writeFileSync(path, `${lines.join('\n')}\n`);
    expect([...linesOfFile(path)]).toEqual(lines);
    writeFileSync(path, 'one\n\ntorn', { flag: 'w' });
    expect([...linesOfFile(path)]).toEqual(['one', '', 'torn']);
    writeFileSync(path, '');
    expect([...linesOfFile(path)]).toEqual([]);
    rmSync(folder, { recursive: true });
  });
});

describe('an incomplete line', () => {
  /** The trace of a single node with three runs that each crashed, and the first line of each. */
  function threeRuns(): { lines: string[]; starts: number[] } {
    const cluster = scriptedRun({ nodes: 1 });
    for (let run = 0; run < 3; run += 1) {
      cluster.member('a').start();
      cluster.propose(cluster.leader());
      cluster.advance(100);
      cluster.member('a').crash();
    }
    const { lines } = cluster;
    const starts = [...lines.keys()].filter((at) => lines[at]?.startsWith('{"version":'));
    return { lines, starts };
  }

  const torn = '{"node":"a","run":1,"line":9,"event":"per';

  it('is skipped at the end of a run', () => {
    const { lines, starts } = threeRuns();
    expect(starts).toHaveLength(3);
    const [, second = 0, third = 0] = starts;
    const parts = [lines.slice(0, second), lines.slice(second, third), lines.slice(third)];
    const trace = parts.flatMap((part) => [...part, torn, '', '']);
    expect(replayNodes([trace])).toEqual(replayNodes([lines]));
  });

  it('is rejected within a run', () => {
    const { lines, starts } = threeRuns();
    const at = (starts[1] ?? 0) + 3;
    expect(() => replayNodes([[...lines.slice(0, at), torn, ...lines.slice(at)]])).toThrow(
      /^format: /,
    );
    // Valid JSON with invalid fields is not an incomplete line, also at the end.
    expect(() => replayNodes([[...lines, '{}']])).toThrow(/^format: /);
  });
});
