/** The marble diagram of the lab and the dashboard: what it shows, and what it leaves out. */
import { describe, expect, it } from 'vitest';
import { lab } from '../../../adapters/tools/lab/lab.js';
import type { Transmission } from '../../../adapters/node/views/history.js';
import {
  groupMessages,
  leaderLabel,
  messagesText,
} from '../../../adapters/node/views/templates/marbles.js';
import { Player } from '../../../adapters/node/views/player.js';
import { layersOf } from '../../../adapters/node/views/templates/symbols.js';

describe('the label of a leader', () => {
  it('is shortened to the space before the next label', () => {
    const labels = [100, 80, 20, 3].map((room) => leaderLabel(7, room));
    expect(labels).toEqual(['leads term 7', 'term 7', '7', '']);
  });
});

describe('messages', () => {
  const sent = (sentAt: number, to: string, isLost = false): Transmission => ({
    from: 'a',
    to,
    sentAt,
    arrivesAt: sentAt + 2,
    isLost,
    summary: { kind: 'append', term: 1, entries: 1, index: 9 },
  });

  it('of one slot are drawn once for each receiver and outcome', () => {
    const all = [sent(0, 'b'), sent(1, 'c'), sent(2, 'b'), sent(3, 'b', true), sent(10, 'b')];
    const times = groupMessages(all, 10).map((group) => group.map(({ sentAt }) => sentAt));
    expect(times).toEqual([[0, 1, 3], [10]]);
  });

  it('share a sentence if they are equal', () => {
    expect(messagesText([sent(0, 'b'), sent(0, 'c', true)])).toBe(
      'a: sends entries, term 1, entry 9 → b (2.0 ms), c (not received).',
    );
  });
});

describe('symbols', () => {
  it('share a path if they are of one class and do not overlap', () => {
    const at = (x: number, y = 0, classes = 'a') => ({
      x,
      y,
      classes,
      shape: '',
      describe: String,
    });
    const layers = layersOf([at(0), at(1, 32), at(2, 0, 'b'), at(17), at(18)]);
    expect(layers.map((layer) => layer.map(({ x }) => x))).toEqual([[0, 1, 18], [2], [17]]);
  });
});

describe('the viewport', () => {
  class OneSecond extends Player {
    readonly run = lab({ seed: 1, nodes: 1, until: 1000 });
    readonly begin = 0;
    readonly end = 1000;
  }

  it.each([
    ['stays while it has the moment', 520, 450],
    ['follows the moment', 700, 605],
    ['stops at the beginning', -Infinity, 0],
    ['stops at the end', Infinity, 900],
  ])('%s', (_, at, from) => {
    const player = new OneSecond(() => undefined);
    player.moveTo(500);
    player.zoom(10);
    player.moveTo(at);
    expect(player.viewport()).toEqual({ from, spanMs: 100 });
  });
});
