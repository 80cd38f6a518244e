/** The sentences of the lab say what a step has done, and count each majority that is needed. */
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
  timeOut,
  transfer,
  write,
} from '../../../adapters/tools/lab/lab.js';
import type { Run } from '../../../adapters/tools/lab/run/history.js';
import type { Operation } from '../../../adapters/tools/lab/run/plan.js';

/** n2 leads. */
const options = { seed: 5, nodes: 3, until: 1600 };

const lastStep = ({ events }: Run): string | undefined =>
  events.findLast(({ mark }) => mark === 'you')?.text;

const storyOf = ({ events }: Run): string => events.map(({ text }) => text).join('\n');

describe('a step at 600 ms', () => {
  it.each<readonly [cause: string, before: LabSteps, step: Operation]>([
    ['n1 runs already', {}, start('n1')],
    ['n1 is only paused', { 400: pause('n1') }, start('n1')],
    ['n1 is down', { 400: kill('n1') }, kill('n1')],
    ['n1 is down', { 400: kill('n1') }, pause('n1')],
    ['n1 is down', { 400: kill('n1') }, resume('n1')],
    ['n1 is down', { 400: kill('n1') }, timeOut('n1')],
    ['n1 is down', { 400: kill('n1') }, snapshot('n1')],
    ['n1 is paused already', { 400: pause('n1') }, pause('n1')],
    ['n1 is not paused', {}, resume('n1')],
    ['these links are cut already', { 400: cut('n1 | n2 n3') }, cut('n3 | n1')],
    ['these links are not cut', { 400: cut('n1 | n2') }, heal('n1 | n3')],
    ['no link is cut', {}, heal()],
    ['the disk of n1 is fast already', {}, slowDisk('n1', 0)],
    ['the disk of n1 takes 50 ms already', { 400: slowDisk('n1', 50) }, slowDisk('n1', 50)],
    ['n2 leads already', {}, transfer('n2')],
    ['no leader can hand over to n1', { 590: kill('n2') }, transfer('n1')],
    ['n1 is a member', {}, add('n1')],
    ['n1 is no member', { 300: remove('n1') }, remove('n1')],
    ['n1 has applied nothing new for a snapshot', { 400: snapshot('n1') }, snapshot('n1')],
    ['n1 is still storing a snapshot', { 599: snapshot('n1') }, snapshot('n1')],
  ])('has no effect: %s (%#)', (cause, before, step) => {
    const run = lab(options, { ...before, 600: step });
    expect(lastStep(run)).toBe(`Nothing happens: ${cause}.`);
    const states = ({ views }: Run): string[] =>
      [...views.values()].map((all) => JSON.stringify({ ...all.at(-1), at: 0 }));
    expect(states(run)).toEqual(states(lab(options, before)));
  });

  it.each<readonly [sentence: string, before: LabSteps, step: Operation]>([
    ['n1 starts again', { 400: kill('n1') }, start('n1')],
    ['n1 is killed', { 400: pause('n1') }, kill('n1')],
    ['n1 is paused. It keeps', {}, pause('n1')],
    ['n1 goes on', { 400: pause('n1') }, resume('n1')],
    ['The network is cut', { 400: cut('n1 | n2') }, cut('n1 | n2 n3')],
    ['The network is healed.', { 400: cut('n1 | n2') }, heal()],
    ['healed: n1 can reach n2 and n3', { 400: cut('n1 | n2') }, heal('n1 | n2 n3')],
    ['The disk of n1 is fast again', { 400: slowDisk('n1', 50) }, slowDisk('n1', 0)],
    ['The election timer of n1 runs out', {}, timeOut('n1')],
    ['n2 leads, so it has no election timer', {}, timeOut('n2')],
    ['only when it goes on', { 400: pause('n1') }, timeOut('n1')],
    ['only when it goes on', { 400: pause('n1') }, snapshot('n1')],
    ['n1 takes a snapshot', { 300: snapshot('n1'), 400: write('n2', 'x', 1) }, snapshot('n1')],
    ['A new node, n4, starts. The leader is asked', {}, add('n4')],
    ['The leader is asked to add n1', { 300: remove('n1') }, add('n1')],
    ['on its disk. It is a member already', { 400: kill('n1') }, add('n1')],
    ['The next leader will be asked to remove n1', { 590: kill('n2') }, remove('n1')],
    ['n2 stays while it is the only voter', { 300: remove('n1'), 450: remove('n3') }, remove('n2')],
    ['n1 is down, so the client tries the next', { 400: kill('n1') }, read('n1', 'x')],
  ])('is told: %s', (sentence, before, step) => {
    expect(lastStep(lab(options, { ...before, 600: step }))).toContain(sentence);
  });
});

it.each<readonly [cause: string, steps: LabSteps]>([
  ['no node has taken over in time', { 400: [kill('n1'), transfer('n1')] }],
  ['another handover is under way', { 400: [transfer('n1'), transfer('n3')] }],
  ['only another node that stays a voter', { 400: [add('n4'), transfer('n4')] }],
])('tells that a handover fails: %s', (cause, steps) => {
  expect(storyOf(lab(options, steps))).toContain(`The handover by n2 fails: ${cause}`);
});

it.each<readonly [sentence: string, steps: LabSteps]>([
  ['with 2 of 3 old and 3 of 4 new votes: n1, n3 and n4', { 400: add('n4'), 510: kill('n2') }],
  [
    'x = 1 is on 3 of 3 old and',
    { 400: [slowDisk('n2', 60), add('n4')], 491: write('n2', 'x', 1) },
  ],
])('counts both majorities while the members change: %s', (sentence, steps) => {
  expect(storyOf(lab(options, steps))).toContain(sentence);
});
