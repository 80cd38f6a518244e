/** The lines of `export --deleted` wait in files, and not in memory. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { withSpool } from '../../../adapters/tools/cli/past/spool.js';

function useFolder(name = ''): string {
  const folder = fs.mkdtempSync(join(tmpdir(), 'rxraft-spool-'));
  vi.stubEnv('TMPDIR', join(folder, name));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    fs.rmSync(folder, { recursive: true });
  });
  return folder;
}

it('returns the lines by their groups, and removes its private folder', async () => {
  const folder = useFolder();
  const lines = Array.from({ length: 1000 }, (_, at) => `${at} ${'€😀'.repeat(300)}\n`);
  const groupOf = (at: number) => (at % 2 === 0 ? 2 : 0);
  const text = await withSpool(3, async (spool) => {
    for (const [at, line] of lines.entries()) {
      spool.add(groupOf(at), line);
      await spool.makeRoom();
    }
    const own = join(folder, fs.readdirSync(folder).join());
    expect(fs.statSync(own).mode & 0o77).toBe(0);
    expect(fs.statSync(join(own, '0')).size).toBeGreaterThan(500_000);
    let all = '';
    for await (const piece of spool.read(new AbortController().signal)) all += piece;
    return all;
  });
  const inGroup = (group: number) => lines.filter((_, at) => groupOf(at) === group);
  expect(text).toBe([0, 2].flatMap(inGroup).join(''));
  expect(fs.readdirSync(folder)).toEqual([]);
});

it('names TMPDIR if it is missing', async () => {
  useFolder('missing');
  await expect(withSpool(1, async () => undefined)).rejects.toThrow('set TMPDIR');
});
