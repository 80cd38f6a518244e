/** `history` and `verify` print a gap that a node has named, and fail only for a bad file. */
import { Command } from 'commander';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import * as archive from '../../../adapters/data/archive/internal.js';
import * as output from '../../../adapters/tools/cli/shell/output.js';
import { addHistoryCommand } from '../../../adapters/tools/cli/past/history-command.js';
import { addVerifyCommand } from '../../../adapters/tools/cli/past/verify-command.js';

const point = { revision: 9, time: null };
let printed: string;

beforeEach(() => {
  printed = '';
  const print = (text: unknown): boolean => Boolean((printed += String(text)));
  vi.spyOn(process.stderr, 'write').mockImplementation(print);
  vi.spyOn(output, 'writeOutput').mockImplementation(async (text) => print(text));
});

afterEach(() => void vi.restoreAllMocks());

function run(...args: string[]): Promise<string> {
  const program = new Command();
  addHistoryCommand(program);
  addVerifyCommand(program);
  return program.parseAsync(args, { from: 'user' }).then(() => 'done', String);
}

const holes = [
  ['gap', 'done'],
  ['fault', 'missing or damaged files'],
];

it.each(holes)(
  'the history of one key warns of a %s and goes on, and ends with "%s"',
  async (kind, end) => {
    vi.spyOn(archive, 'readVersions').mockImplementation(async (_from, _key, _options, report) => {
      await report({ type: 'gap', text: '3 to 5', isFault: kind === 'fault' });
      await report({ type: 'version', point, value: null, isApp: false, isFromBase: true });
      return point;
    });
    expect(await run('history', 'color', '--from', '.')).toContain(end);
    expect(printed).toContain('3 to 5\nearlier\t9\tdeleted\n');
  },
);

it.each(holes)('verify prints a %s, and ends with "%s"', async (kind, end) => {
  const covered = [{ from: point, to: point }];
  const report = { path: 'a', covered, notes: [], gaps: [], faults: [] };
  vi.spyOn(archive, 'verifySource').mockResolvedValue([{ ...report, [`${kind}s`]: ['3 to 5'] }]);
  expect(await run('verify', '.')).toContain(end);
  expect(printed).toContain(`${kind}: 3 to 5`);
  expect(printed).not.toContain('complete');
});
