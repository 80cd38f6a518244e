/** The course shows what its texts say. */
import { expect, it } from 'vitest';
import { kill } from '../../../adapters/tools/lab/lab.js';
import type { Run } from '../../../adapters/tools/lab/run/history.js';
import { run } from '../../../adapters/tools/lab/run/run.js';
import type { Scene } from '../../../adapters/tools/lab/scenes.js';
import { scenes } from '../../../adapters/tools/lab/scenes.js';

const told = ({ events }: Run, mark: string): number =>
  events.filter((event) => event.mark === mark).length;

const runOf = (title: string, broken: Run['plan']['broken'] = []): Run => {
  const scene = scenes.find((each) => each.title === title);
  if (scene === undefined) throw new Error(`no scene "${title}"`);
  return run({ ...scene.plan, broken });
};

function seedFor({ plan }: Run, isShown: (run: Run) => boolean): string {
  const seeds = Array.from({ length: 300 }, (_, seed) => seed);
  return seeds.filter((seed) => isShown(run({ ...plan, seed }))).join();
}

it('has nine scenes', () => {
  expect(scenes).toHaveLength(9);
});

it.each<readonly [title: string, isShown: (run: Run) => boolean]>([
  ['An election', (each) => told(each, 'leader') === 1],
  ['A write', (each) => each.confirmed.length === 1],
  ['The leader dies', (each) => told(each, 'candidate') === 2 && each.confirmed.length === 3],
  [
    'A leader on the wrong side of a cut',
    (each) => told(each, 'candidate') === 2 && each.confirmed.join() === 'x = 1,x = 8',
  ],
  ['An old entry on a majority of disks', (each) => told(each, 'replaced') >= 2],
  ['Two candidates', (each) => told(each, 'candidate') === 3 && told(each, 'leader') === 1],
  ['A slow disk', (each) => each.confirmed.length === 2],
  ['A new member', (each) => told(each, 'members') >= 5],
  ['A snapshot', (each) => told(each, 'snapshot') === 1],
])('%s', (title, isShown) => {
  const shown = runOf(title);
  // A change of the core changes all runs.
  if (!isShown(shown)) throw new Error(`choose another seed: ${seedFor(shown, isShown)}`);
  expect(shown.violations).toEqual([]);
});

it('a new leader ends the change of members if the user kills the leader at once', () => {
  const { plan, at } = scenes[7] as Scene;
  const { events } = run({ ...plan, steps: [...plan.steps, { at, ...kill('n2') }] });
  expect(events.map(({ text }) => text).join('\n')).toMatch(
    /n2 begins to change[^]*n2 is killed[^]*ends the change: the members are n1, n2, n3 and n4/,
  );
});

it('shows the harm when the rule of a scene is broken', () => {
  const lost = runOf('A leader on the wrong side of a cut', ['majority']);
  expect(lost.violations.join()).toMatch(/x = 7/);
  expect(lost.events.map(({ text }) => text).join()).toContain(
    '2 of 5 disks, which is no majority',
  );
  const replaced = runOf('An old entry on a majority of disks', ['term']);
  expect(replaced.violations.join()).toMatch(/copies differ/);
});
