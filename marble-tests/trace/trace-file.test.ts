/** The file of a trace and its limit. */
import {
  closeSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { TraceFile } from '../../adapters/trace/file.js';
import { traceFile, TraceFileError } from '../../adapters/trace/file.js';

let folder: string;
let path: string;
let file: TraceFile | null;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rxraft-trace-'));
  path = join(folder, 'trace.jsonl');
  file = null;
});

afterEach(() => {
  file?.close();
  rmSync(folder, { recursive: true });
});

const linesOf = (name: string): string[] => readFileSync(name, 'utf8').split('\n').slice(0, -1);

describe('a trace file', () => {
  it('has each line at once, after those of the last run', () => {
    writeFileSync(path, 'before\n');
    file = traceFile({ path });
    file.write('one');
    expect(linesOf(path)).toEqual(['before', 'one']);
    file.write('häßlich');
    expect(linesOf(path)).toEqual(['before', 'one', 'häßlich']);
  });

  it.each<[string, () => void]>([
    ['renamed', () => renameSync(path, `${path}.old`)],
    [
      'replaced',
      () => {
        rmSync(path);
        writeFileSync(path, '');
      },
    ],
    ['truncated', () => truncateSync(path)],
  ])('begins anew when another program has %s it', (_, rotate) => {
    file = traceFile({ path, limitBytes: 20 });
    file.write('monday');
    rotate();
    file.write('tuesday');
    expect([linesOf(path), existsSync(`${path}.1`)]).toEqual([['tuesday'], false]);
  });

  it('rotates the file behind a link', () => {
    const target = join(folder, 'target');
    symlinkSync(target, path);
    file = traceFile({ path, limitBytes: 20 });
    file.write('monday');
    file.write('tuesday');
    expect([`${target}.1`, target].map(linesOf)).toEqual([['monday'], ['tuesday']]);
  });

  it('starts a new line after an incomplete one', () => {
    writeFileSync(path, 'whole\n{"node":"a","ru');
    file = traceFile({ path });
    file.write('next');
    expect(linesOf(path)).toEqual(['whole', '{"node":"a","ru', 'next']);
  });

  it('keeps the newest lines within its limit, also across runs', () => {
    const written: string[] = [];
    for (let run = 0; run < 5; run += 1) {
      file = traceFile({ path, limitBytes: 1000 });
      for (let number = 0; number < 40; number += 1) {
        const line = `line ${number} of run ${run}`;
        file.write(line);
        written.push(line);
        const names = [`${path}.1`, path].filter(existsSync);
        const kept = names.flatMap(linesOf);
        expect(written.slice(-kept.length)).toEqual(kept);
        expect(kept.length).toBeGreaterThanOrEqual(Math.min(written.length, 20));
        const sizes = names.map((name) => statSync(name).size);
        expect(sizes.reduce((sum, size) => sum + size)).toBeLessThanOrEqual(1000);
      }
      file.close();
    }
    expect(written).toHaveLength(200);
  });

  it('accepts a line that is longer than its limit', () => {
    file = traceFile({ path, limitBytes: 10 });
    const long = 'x'.repeat(100);
    for (const line of [long, 'short', long]) file.write(line);
    expect([linesOf(`${path}.1`), linesOf(path)]).toEqual([['short'], [long]]);
  });

  it('ends after a failed write, and reports it once', () => {
    // A device that is always full, or a file in a deleted folder on systems without it.
    const causes: Error[] = [];
    const onEnded = (cause: Error): number => causes.push(cause);
    const hasFull = existsSync('/dev/full');
    file = traceFile({ path: hasFull ? '/dev/full' : path, limitBytes: 20, onEnded });
    if (!hasFull) rmSync(folder, { recursive: true });
    for (let number = 0; number < 5; number += 1) file.write('a line of twenty bytes');
    expect(causes).toHaveLength(1);
    expect(causes[0]?.message).toMatch(/ENOSPC|ENOENT/);
  });

  it('ignores writes after it is closed, and can be closed twice', () => {
    file = traceFile({ path });
    file.write('one');
    file.close();
    file.close();
    file.write('two');
    expect(linesOf(path)).toEqual(['one']);
  });

  it('reports a file that can not be opened, with a hint', () => {
    const wrong = join(folder, 'not there', 'trace.jsonl');
    expect(() => traceFile({ path: wrong })).toThrow(TraceFileError);
    const message = `the trace can't be written to ${wrong}: choose a file`;
    expect(() => traceFile({ path: wrong })).toThrow(message);
    for (const limitBytes of [NaN, 1, -1]) {
      expect(() => traceFile({ path, limitBytes })).toThrow(
        `limitBytes must be at least 2, got ${limitBytes}`,
      );
    }
  });

  it('ignores errors when it is closed', () => {
    file = traceFile({ path });
    file.write('one');
    // The file is already closed, so closing it fails.
    closeSync(file['file' as keyof TraceFile] as unknown as number);
    expect(() => file?.close()).not.toThrow();
    file.write('two');
    expect(linesOf(path)).toEqual(['one']);
  });
});
