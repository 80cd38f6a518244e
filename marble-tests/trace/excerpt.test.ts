/** Recordings that are too long for a page. */
import { expect, it } from 'vitest';
import { RecordedFiles } from '../../adapters/tools/lab/excerpt.js';
import { Recorder } from '../../adapters/trace/recorder.js';
import { replay } from '../../adapters/trace/replay.js';

const begin = Date.UTC(2026);

/** The two files of a node that starts every 30 seconds, and gets a command every 50 ms. */
function files(): RecordedFiles {
  const lines: string[] = [];
  let now = begin;
  const write = (line: string): void => void lines.push(line);
  const recorder = new Recorder({ write, now: () => now, delayMs: 200, stateEvery: 20_000 });
  for (let start = 0; start < 3; start += 1) {
    const node = recorder.create({ id: 'a', initialVoters: ['a'] });
    node.handle({ type: 'timedOut' });
    for (let proposal = 0; proposal < 600; proposal += 1, now += 50) {
      for (const action of node.take()) {
        if (action.type === 'persist')
          node.handle({ type: 'persisted', sequence: action.sequence });
      }
      node.handle({ type: 'proposed', proposal, commands: ['x'] });
      recorder.flush();
    }
  }
  const older = lines.splice(0, lines.length / 3 - 20);
  return new RecordedFiles([lines.join('\n'), older.join('\n')], 60_000);
}

const secondOf = (at = NaN): number => Math.round((at - begin) / 1000);

it('finds the elections without a replay', () => {
  expect(files().moments.map(secondOf)).toEqual([0, 30, 60]);
});

it.each([
  ['the last election by default', undefined, 60],
  ['a moment between two files', begin + 30_000, 30],
])('an excerpt has %s, and replays without a gap', (_, moment, second) => {
  const turns = [...replay(files().excerpt(moment))];
  const seconds = [...new Set(turns.map(({ at }) => secondOf(at)))];
  expect(seconds).toEqual(expect.arrayContaining([second - 3, second, second + 1]));
  expect(seconds.every((each) => Math.abs(each - second) < 10)).toBe(true);
  expect(turns.filter(({ isDifferent }) => isDifferent)).toEqual([]);
});
