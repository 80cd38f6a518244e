/** The run of the lab: the same plan gives the same history, and nothing goes wrong in it. */
import { describe, expect, it } from 'vitest';
import type { LabSteps } from '../../../adapters/tools/lab/lab.js';
import {
  add,
  cut,
  heal,
  kill,
  lab,
  pause,
  read,
  remove,
  resume,
  slowDisk,
  snapshot,
  start,
  transfer,
  write,
} from '../../../adapters/tools/lab/lab.js';
import type { Run } from '../../../adapters/tools/lab/run/history.js';

const options = { seed: 10, nodes: 5, until: 2000 };

const x = (run: Run): string[] =>
  run.nodes.map((id) => run.views.get(id)?.at(-1)?.values?.get('x') ?? '–');

const leaders = (run: Run): (string | null)[] =>
  run.events.filter(({ mark }) => mark === 'leader').map(({ node }) => node);

it('is equal for equal plans', () => {
  const steps = { 300: write('n1', 'x', 1), 400: kill('n2'), 900: start('n2') };
  expect(lab(options, steps)).toEqual(lab(options, steps));
});

it('does not change before the first step that changes', () => {
  const before = lab(options, { 300: write('n1', 'x', 1), 900: kill('n2') });
  const after = lab(options, { 300: write('n1', 'x', 1), 950: kill('n1') });
  const early = ({ messages }: Run): unknown[] =>
    messages.filter(({ arrivesAt }) => arrivesAt < 900);
  expect(early(after).length).toBeGreaterThan(50);
  expect(early(after)).toEqual(early(before));
});

describe('the value of x', () => {
  it.each<readonly [title: string, steps: LabSteps, confirmed: string[], x: string[]]>([
    ['reaches all nodes', { 300: write('n1', 'x', 5) }, ['x = 5'], ['5', '5', '5', '5', '5']],
    [
      'survives the leader',
      { 300: write('n1', 'x', 5), 400: kill('n2'), 1500: start('n2') },
      ['x = 5'],
      ['5', '5', '5', '5', '5'],
    ],
    [
      'is not written without a majority',
      { 250: [kill('n1'), kill('n3'), kill('n4')], 300: write('n2', 'x', 5) },
      [],
      ['–', '–', '–', '–', '–'],
    ],
    [
      'is written on the side of a cut that has a majority',
      {
        300: cut('n1 n3 n5 | n2 n4'),
        350: write('n2', 'x', 7),
        900: write('n1', 'x', 8),
        1300: heal(),
      },
      ['x = 8'],
      ['8', '8', '8', '8', '8'],
    ],
    [
      'reaches a paused node when it resumes',
      { 250: pause('n1'), 300: write('n2', 'x', 5), 1000: resume('n1') },
      ['x = 5'],
      ['5', '5', '5', '5', '5'],
    ],
    [
      'reaches a node that is added, in a snapshot',
      { 300: write('n1', 'x', 5), 400: snapshot('n2'), 500: add('n6') },
      ['x = 5'],
      ['5', '5', '5', '5', '5', '5'],
    ],
  ])('%s', (_, steps, confirmed, values) => {
    const run = lab(options, steps);
    expect(run.confirmed).toEqual(confirmed);
    expect(x(run)).toEqual(values);
    expect(run.violations).toEqual([]);
  });
});

it('changes leaders when the user asks for it', () => {
  const run = lab(options, { 600: transfer('n4') });
  expect(leaders(run).at(-1)).toBe('n4');
  expect(run.events.at(-1)?.at).toBeLessThan(800);
});

it('tells a client what it reads', () => {
  const run = lab(options, { 300: write('n1', 'x', 5), 500: read('n3', 'x') });
  expect(run.requests.at(-1)).toMatchObject({ type: 'read', value: '5', outcome: 'done' });
});

it('waits for slow disks only if a majority has them', () => {
  const duration = (...slow: string[]): number => {
    const steps = { 250: slow.map((id) => slowDisk(id, 300)), 300: write('n2', 'x', 5) };
    const [request] = lab(options, steps).requests;
    return (request?.endedAt ?? Infinity) - 300;
  };
  expect(duration('n1', 'n3')).toBeLessThan(60);
  expect(duration('n1', 'n3', 'n4')).toBeGreaterThan(300);
});

it('takes the vote from a removed follower', () => {
  const run = lab({ ...options, seed: 62 }, { 400: remove('n1') });
  expect(leaders(run)).not.toContain('n1');
  expect(run.views.get('n1')?.at(-1)?.isVoter).toBe(false);
});

it('gives a new member a vote, and takes it from a removed one', () => {
  const run = lab(options, { 300: add('n6'), 900: remove('n2'), 1200: kill('n1') });
  const isVoter = run.nodes.map((id) => run.views.get(id)?.at(-1)?.isVoter);
  expect(isVoter).toEqual([true, false, true, true, true, true]);
  expect(leaders(run).length).toBeGreaterThan(1);
});

it.each([
  [{ ...options, nodes: 8 }, {}, 'nodes must be from 1 to 7'],
  [options, { 10: kill('n9') }, 'kill at 10: "n9" is no node'],
  [options, { 10: cut('n1') }, 'cut at 10: "n1" is no list of groups'],
  [
    options,
    { 10: read('n1', 'a b') },
    'read at 10: the key must have 1 to 24 characters, and no space or "="',
  ],
  [options, { 3000: kill('n1') }, 'kill at 3000: the time must be from 0 to 2000'],
])('refuses an invalid plan', (wrong, steps, message) => {
  expect(() => lab(wrong, steps)).toThrow(new RangeError(message));
});

it('tells a transfer of the leadership from an election timeout', () => {
  const { events } = lab({ seed: 62, nodes: 5, until: 700 }, { 500: transfer('n3') });
  expect(events.filter(({ mark }) => mark === 'candidate').map(({ text }) => text)).toEqual([
    expect.stringContaining('n2 has received nothing'),
    expect.stringContaining('n3 is told to take over'),
  ]);
});

it('shows a log without the entries that its own snapshot has replaced', () => {
  const { views } = lab(options, { 300: write('n1', 'x', 1), 600: snapshot('n2') });
  expect(views.get('n2')?.at(-1)).toMatchObject({ snapshotIndex: 3, log: [] });
});

it.each<readonly [sentence: string, steps: LabSteps]>([
  ['n3 leads term 2, with 2 of 3 votes', { 400: add('n4'), 480: kill('n2') }],
  [
    'x = 1 is on 3 of 3 disks',
    { 400: [slowDisk('n1', 150), slowDisk('n3', 150), write('n2', 'x', 1), add('n4')] },
  ],
])('does not count a node that is still joining: %s', (sentence, steps) => {
  const { events, views } = lab({ seed: 5, nodes: 3, until: 1000 }, steps);
  const event = events.find(({ text }) => text.includes(sentence)) ?? expect.fail(sentence);
  const joining = views
    .get('n4')
    ?.filter(({ at }) => at <= event.at)
    .at(-1);
  expect(joining?.durableIndex).toBeGreaterThan(0);
  expect(joining?.isVoter).toBe(false);
});

it('keeps keys apart, also in a snapshot', () => {
  const run = lab(options, {
    300: [write('n1', 'x', 1), write('n1', 'y', 'a = b')],
    600: snapshot('n2'),
    700: add('n6'),
    1200: transfer('n6'),
    1600: ['x', 'y', 'z'].map((key) => read('n6', key)),
  });
  expect(leaders(run).at(-1)).toBe('n6');
  expect(run.requests.slice(2).map(({ value }) => value)).toEqual(['1', 'a = b', '–']);
});

it.each([
  ['The leader n2 is down, so n', [kill('n2')]],
  ['The leader n2 is paused, so n', [pause('n2')]],
  ['Messages of the leader n2 are lost, so n', [cut('n2 | n1 n3 n4 n5')]],
  ['The disk of n2 takes 900 ms for a write, so n2 stops', [slowDisk('n2', 900)]],
  [/The disk of n2 takes 900 ms for a write, so n\d asks/, [slowDisk('n2', 900)]],
  [/The disk of n2 takes over \d+ ms/, [slowDisk('n2', 9000)]],
  ['n2 has reached no majority', [slowDisk('n2', 900), cut('n2 | n1 n3 n4 n5')]],
])('names a cause: %s', (sentence, faults) => {
  const { events } = lab({ ...options, seed: 62 }, { 400: [...faults, write('n2', 'x', 1)] });
  expect(events.map(({ text }) => text).join('\n')).toMatch(sentence);
});
