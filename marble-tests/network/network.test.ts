/**
 * The parts that all networks share: transfers of snapshots (§7), and the initial voters (failure
 * D19).
 */
import { describe, expect, it } from 'vitest';
import {
  type InstallSnapshot,
  initialVotersOf,
  transfers,
} from '../../adapters/network/network.js';
import { emptyEntries, entriesOf } from '../../lib/entries.js';
import { Node } from '../../lib/node.js';
import { at, snapshotAt } from '../lib/alphabet.js';
import { marbles } from '../marbles.js';

type Install = InstallSnapshot<string, string>;

const snapshot = snapshotAt(at(1, 2));
const to = (id: string): Install => ({ type: 'installSnapshot', to: id, term: 1, snapshot });
const installs = { b: to('b'), c: to('c') };
const sent = {
  B: { type: 'snapshotSent', to: 'b' },
  C: { type: 'snapshotSent', to: 'c' },
} as const;

describe('transfers of three frames', () => {
  it.each([
    ['each ends once', '-b-----b|', '----B-----(B|)'],
    ['S19: requests for the same peer are ignored meanwhile', '-bbb-b--|', '----B---(B|)'],
    ['those to two peers run concurrently', '-bc----|', '----BC-|'],
  ])('%s', (_, requests, ended) => {
    marbles((m) => {
      const sent$ = transfers(m.hot(requests, installs), () => m.cold<never>('---|'));
      m.expect(sent$).toBeObservable(ended, sent);
    })();
  });

  it(
    'an error of one ends the stream',
    marbles((m) => {
      const sent$ = transfers(m.hot('-b-c', installs), () => m.cold<never>('---#'));
      m.expect(sent$).toBeObservable('----#');
    }),
  );
});

const initialVoters = ['b', 'a'];
const first = { voters: ['a', 'b'], newVoters: [], nonVoters: [] };
const entries = entriesOf({ term: 0, index: 0 }, [
  { type: 'config', config: first },
  { type: 'term', term: 3 },
  { type: 'config', config: { ...first, nonVoters: ['c'] } },
]);

describe('the initial voters of a cluster', () => {
  it('come from the options on a new node, and later from the log (D19)', () => {
    expect(initialVotersOf({ initialVoters })).toEqual(['b', 'a']);
    expect(initialVotersOf({ initialVoters: ['a', 'b', 'c'], entries })).toEqual(['a', 'b']);
    const begun = new Node({ id: 'a', initialVoters: ['b', 'a'] });
    expect(initialVotersOf({ entries: begun.log.slice(0, 1) })).toEqual(['a', 'b']);
  });

  it.each([
    ['will join a cluster', { initialVoters: [] }],
    ['is not configured', {}],
    ['has voted without a log', { initialVoters, currentTerm: 1, votedFor: 'b' }],
    ['knows a term without a log', { initialVoters, currentTerm: 1, entries: emptyEntries() }],
    ['has a snapshot', { entries, snapshot: { position: { term: 0, index: 0 }, config: first } }],
    [
      'has a log that starts with another entry',
      { entries: entriesOf({ term: 0, index: 0 }, [{ type: 'term', term: 1 }]) },
    ],
  ])('are unknown on a node that %s', (_, history) => {
    expect(initialVotersOf(history as Parameters<typeof initialVotersOf>[0])).toBeUndefined();
  });
});
