/** Entries that stay in the log although a snapshot covers them (§7). */
import { describe, expect, it } from 'vitest';
import type { Limits } from '../../lib/index.js';
import { Node } from '../../lib/index.js';
import type { TestInput, TestNode } from './alphabet.js';
import {
  at,
  dropped,
  entriesAfter,
  handle,
  leading,
  only,
  proposed,
  received,
  reply,
  restarted,
  sentTo,
  settle,
  snapshotAt,
  snapshotTaken,
  timedOut,
} from './alphabet.js';
import { ManualCluster } from './manual-cluster.js';

describe('entries that a snapshot covers', () => {
  /** a leads term 2 with five entries, the fifth of them its own, and takes a snapshot of all. */
  function leader(limits: Partial<Limits>, taken = snapshotTaken(5)): TestNode {
    const sizeOf = (text: string): number => text.length;
    const config = restarted([1, 1, 1, 1], { limits, announceCommits: false, sizeOf });
    const node = leading(config, 'b');
    settle(node, received(reply('b', 2, { last: at(2, 5) })));
    settle(node, taken);
    expect(node.log.snapshotPosition).toEqual(at(2, 5));
    return node;
  }
  const refusal = (index: number): TestInput =>
    received(reply('c', 2, { refused: true, last: at(1, index) }));

  it.each<[string, Partial<Limits>]>([
    ['trailingEntries', { trailingEntries: 2 }],
    // The commands are '1.2', '1.3' and '1.4'.
    ['trailingBytes', { trailingBytes: 5 }],
  ])('stay in memory up to %s, for followers that are nearly there', (_, limits) => {
    const near = settle(leader(limits), refusal(3));
    expect(sentTo(near, 'c')).toMatchObject([{ entries: entriesAfter(at(1, 3), [1, 2]) }]);
    const far = settle(leader(limits), refusal(2));
    expect(only(far, 'installSnapshot')).toMatchObject([{ to: 'c' }]);
  });

  it.each([
    [{ trailingEntries: 0 }, { entries: 2.5, bytes: 0 }],
    [{ trailingBytes: 0 }, { entries: 0, bytes: 5 }],
    [{ trailingEntries: 2 }, { entries: 1, bytes: NaN }],
  ])('stay up to the higher of %j and the %j of their snapshot', (limits, trailing) => {
    const node = leader(limits, { type: 'snapshotTaken', index: 5, data: 'state', trailing });
    expect(node.compactedIndex).toBe(3);
  });

  it.each([
    [4, 'entries'],
    [5, 'the newest snapshot'],
  ])('after %i more snapshots, a follower that has received an old one gets %s', (count, gets) => {
    const node = leader({ trailingEntries: 0 });
    expect(only(settle(node, refusal(2)), 'installSnapshot')).toHaveLength(1);
    let round = 0;
    for (let index = 6; index < 6 + count; index += 1) {
      const [call] = sentTo(settle(node, proposed(index, 'x')), 'b');
      round = call?.type === 'appendEntriesCall' ? call.round : NaN;
      settle(node, received(reply('b', 2, { round, last: at(2, index) })));
      settle(node, snapshotTaken(index));
    }
    settle(node, { type: 'snapshotSent', to: 'c' });
    const [probe] = sentTo(settle(node, timedOut), 'c');
    round = probe?.type === 'appendEntriesCall' ? probe.round : NaN;
    const refused = gets !== 'entries';
    const actions = settle(node, received(reply('c', 2, { round, refused, last: at(2, 5) })));
    expect(only(actions, 'installSnapshot')).toHaveLength(refused ? 1 : 0);
    expect(sentTo(actions, 'c')).toMatchObject(refused ? [] : [{ entries: { length: count } }]);
  });

  it('are kept after a snapshot as long as the follower gains on the leader', () => {
    const node = leader({ trailingEntries: 0 });
    settle(node, refusal(2));
    const writeAndCompact = (index: number): void => {
      settle(node, proposed(index, 'x'));
      settle(node, received(reply('b', 2, { last: at(2, index) })));
      settle(node, snapshotTaken(index));
    };
    for (const index of [6, 7, 8, 9]) writeAndCompact(index);
    // c was four entries behind, and is now three behind.
    settle(node, received(reply('c', 2, { last: at(2, 7) })));
    writeAndCompact(10);
    expect(node.log.positionAt(7)).toEqual(at(2, 7));
    writeAndCompact(11);
    expect(node.log.positionAt(7)).toBeNull();
  });

  it('are not kept for a follower that lacks fewer entries than before, but more bytes', () => {
    const node = leader({ trailingEntries: 0 });
    settle(node, refusal(2));
    const writeAndCompact = (index: number, command: string): void => {
      settle(node, proposed(index, command));
      settle(node, received(reply('b', 2, { last: at(2, index) })));
      settle(node, snapshotTaken(index));
    };
    for (const index of [6, 7, 8, 9]) writeAndCompact(index, 'x');
    settle(node, received(reply('c', 2, { last: at(2, 7) })));
    writeAndCompact(10, 'x'.repeat(100));
    expect(node.log.positionAt(7)).toBeNull();
  });

  it('are no longer kept for a follower that has caught up after a snapshot', () => {
    const node = leader({ trailingEntries: 0 });
    settle(node, refusal(2));
    settle(node, proposed(1, 'x'), proposed(2, 'x'));
    settle(node, received(reply('b', 2, { last: at(2, 7) })));
    settle(node, snapshotTaken(7));
    settle(node, received(reply('c', 2, { last: at(2, 7) })), proposed(3, 'x'));
    settle(node, received(reply('b', 2, { last: at(2, 8) })));
    settle(node, snapshotTaken(8));
    expect(node.log.positionAt(7)).toBeNull();
  });

  it('are not read from the disk again (§7)', () => {
    const snapshot = snapshotAt(at(1, 3));
    const node = leading({ id: 'a', currentTerm: 1, snapshot }, 'b');
    const actions = settle(node, received(reply('c', 2, { refused: true, last: at(1, 2) })));
    expect(only(actions, 'installSnapshot')).toHaveLength(1);
  });

  it('are not part of the next snapshot: an older one is refused', () => {
    const node = leader({});
    expect(handle(node, snapshotTaken(5))).toEqual([dropped(null, 'obsolete')]);
    expect(handle(node, snapshotTaken(4))).toEqual([dropped(null, 'obsolete')]);
  });
});

it('applied commands become placeholders, except the newest bytes', () => {
  const unload = { keepBytes: 4, placeholderOf: (text: string) => '?'.repeat(text.length) };
  const sizeOf = (text: string): number => text.length;
  const node = leading(restarted([1, 1, 1, 1], { sizeOf, unload }), 'b');
  const commands = () => node.log.slice(1, node.log.lastPosition.index).commands;
  settle(node, proposed(1, 'first', 'second'));
  expect(commands()).toEqual(['1.2', '1.3', '1.4', undefined, 'first', 'second']);
  const [apply] = only(settle(node, received(reply('b', 2, { last: at(2, 5) }))), 'apply');
  expect(apply?.entries.commands).toContain('1.2');
  expect(commands()).toEqual(['???', '???', '1.4', undefined, 'first', 'second']);
});

it.each([{ sizeOf: () => 1, keepBytes: -1 }, { keepBytes: 1 }])(
  'unload is refused with %o',
  ({ keepBytes, ...rest }) => {
    const unload = { keepBytes, placeholderOf: String };
    expect(() => new Node({ id: 'a', unload, ...rest })).toThrow(/^unload: /);
  },
);

it('a follower that was away for a moment needs no snapshot', () => {
  const cluster = new ManualCluster();
  cluster.elect('a');
  cluster.isolate('c');
  cluster.run('a', proposed(1, 'x', 'y'));
  cluster.snapshot('a', 4);
  cluster.settle();
  cluster.heal();
  cluster.heartbeat('a');
  cluster.settle();
  expect(cluster.commands('c')).toEqual(['x', 'y']);
  expect(cluster.actions('a', 'installSnapshot')).toEqual([]);
});
