/** The checkers of the replica campaign accept right histories, and report each wrong one. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { cleanUp, temporaryFolder } from '../processes/cluster.js';
import { checkRecipes } from './replicas/check-recipes.js';
import { StateHistory } from './replicas/state-history.js';

afterEach(cleanUp);

/** A folder with a log for each name. Spaces separate the lines. */
function folderWith(logs: Readonly<Record<string, string>>): string {
  const folder = temporaryFolder();
  for (const [name, lines] of Object.entries(logs)) {
    writeFileSync(join(folder, `${name}.log`), `${lines.replaceAll(' ', '\n')}\n`);
  }
  return folder;
}

describe('recipes', () => {
  const right = {
    tasks: '["t"]',
    effects: '["t",5,0] ["t",5,0]',
    jobs: '[1,"a"] [2,"b"]',
    locks: '[1,"a"] [1,"a"] [2,"b"]',
    leaders: '[1,"a"] [2,"b"]',
    rates: '[1] [1] [1] [1] [1] [2]',
  };

  it.each([
    ['tasks', '["u"]', 'u was acknowledged, but its effect was never done'],
    ['effects', '["t",6,0]', 'the effect of t was done for the entries 5.0 and 6.0'],
    ['jobs', '[1,"b"]', 'the job of 1 ran again, on b'],
    ['locks', '[2,"a"]', 'the lock token 2 belongs to b and a'],
    ['leaders', '[2,"a"]', 'the work of the leader of term 2 belongs to b and a'],
    ['rates', '[1]', '6 permits in window 1, with a limit of 5'],
  ] as const)('%s with %s: %s', (name, line, violation) => {
    const found: string[] = [];
    const folder = folderWith({ ...right, [name]: `${right[name]} ${line}` });
    checkRecipes(folder, [], (text) => found.push(text));
    expect(found).toEqual([violation]);
  });
});

describe('states', () => {
  const at = (version: number, digest = `d${version}`) => ({ version, digest, bytes: 0 });
  const fileWith = (states: string): string => join(folderWith({ states }), 'states.log');

  it.each<[string, (history: StateHistory) => void]>([
    ['has the digest d2, but other', (h) => h.onStaleRead(at(2, 'other'), 'b', h.lowerBounds)],
    ['a went back from version 2 to 1', (h) => h.onStaleRead(at(1), 'a', h.lowerBounds)],
    ['returned version 1, but 2 was known', (h) => h.onRead(at(1), 'b', h.lowerBounds)],
    ['y has version 1, but 2 was known', (h) => h.onWrite(at(1), 'y', h.lowerBounds)],
    ['x and y both have version 2', (h) => h.onWrite(at(2), 'y', h.lowerBounds)],
    ['goes from version 2 to 1', (h) => h.readFile(fileWith('[2,"d2",0] [1,"d1",0]'))],
  ])('%s', (violation, wrongStep) => {
    const found: string[] = [];
    const history = new StateHistory((text) => found.push(text));
    history.onWrite(at(2), 'x', history.lowerBounds);
    history.onRead(at(2), 'a', history.lowerBounds);
    history.onStaleRead(at(1), 'b', history.lowerBounds);
    history.readFile(fileWith('[2,"d2",0] "start" [1,"d1",0]'));
    expect(found).toEqual([]);
    wrongStep(history);
    expect(found[0]).toContain(violation);
  });
});
