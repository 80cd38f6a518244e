/** The prepared states from which the search begins, and its bounds. `events.ts` has the marks. */
import type { ClusterConfig } from '../../../lib/index.js';
import { clusterOf, toDemoted, toJointConsensus } from '../../../lib/index.js';
import type { Bounds } from './bounds.js';
import { Cluster } from './cluster.js';
import { MemberWithStartRules } from './empty-disk.js';
import type { Setup } from './member.js';

export interface Scenario {
  readonly prepare: () => Cluster;
  /** Nodes whose prepared states differ only in their names. */
  readonly alike?: string;
  /** Patterns of new messages and facts. One run of each search must have them all. */
  readonly reaches: readonly object[];
  readonly gate: readonly Bounds[];
  readonly campaign: readonly Bounds[];
}

const voters = ['a', 'b', 'c'];
const abc = clusterOf(voters);

/** A leader sends its commit index with the next call, which saves a round for each command. */
const config = { announceCommits: false };

export const fresh = (setup: Partial<Setup> = {}, ids = 'abc'): Cluster =>
  new Cluster(ids, { voters, config, ...setup }).settle(ids);

/** a leads term 1, and all nodes know that its no-op at index 2 is committed. */
export const led = (setup: Partial<Setup> = {}, ids = 'abc'): Cluster =>
  fresh(setup, ids).at('a', 't').settle(ids).at('a', 't').settle(ids);

/** d has caught up as a non-voter, and a has appended the joint configuration at index 4. */
function replacing(removed: readonly string[]): Cluster {
  const learning: ClusterConfig = { ...abc, nonVoters: ['d'] };
  const cluster = led({ change: toJointConsensus(learning, ['d'], removed) }, 'abcd');
  return cluster.configure('a', learning).settle('abcd').at('a', 't').settle('abcd').at('a', 'c');
}

/** Calls have one entry, so an old entry can reach a majority before the leader's no-op does. */
const oneByOne = { ...config, limits: { entriesInFlight: 1 } };

/** The start rules must hold alone. The rules of the core would hide their faults. */
const startRules = { member: MemberWithStartRules, isPlain: true };

export const elected = (id: string, term: number): object => ({ type: 'elected', id, term });

export const scenarios = {
  'a first election': {
    prepare: () => fresh({ config: {}, isPlain: true }),
    alike: 'abc',
    reaches: [{ type: 'elected' }],
    gate: [
      { anywhere: 'ttx', rounds: 0 },
      { anywhere: 'tt', rounds: 1 },
      { at: { a: 'tt', b: 't' }, rounds: 0 },
    ],
    campaign: [
      { anywhere: 'ttt', rounds: 0 },
      { anywhere: 'ttx', rounds: 1 },
      { anywhere: 'tt', rounds: 2 },
    ],
  },
  'a first election of all voters': {
    prepare: () => fresh({ config: {} }),
    alike: 'abc',
    reaches: [{ type: 'elected' }],
    gate: [
      { anywhere: 'ttx', rounds: 0 },
      { anywhere: 'tte', rounds: 0 },
      { anywhere: 'ttn', rounds: 0 },
      { anywhere: 'tto', rounds: 0 },
      { at: { a: 'ta', b: 't' }, anywhere: 'e', rounds: 0 },
    ],
    campaign: [
      { anywhere: 'ttte', rounds: 0 },
      { anywhere: 'ttko', rounds: 0 },
      { anywhere: 'tte', rounds: 1 },
    ],
  },
  'commands and reads': {
    prepare: led,
    alike: 'bc',
    reaches: [{ type: 'applied', index: 3 }],
    gate: [
      { at: { a: 'p' }, anywhere: 'tx', rounds: 1 },
      { at: { a: 'p', b: 'tr' }, rounds: 2 },
    ],
    campaign: [
      { at: { a: 'p' }, anywhere: 'trx', rounds: 1 },
      { at: { a: 'ppr' }, anywhere: 'j', rounds: 3 },
    ],
  },
  'Figure 8': {
    prepare: () =>
      led({ config: oneByOne })
        // (a) a writes a command that no other node gets, and crashes.
        .at('a', 'pwx')
        .lose()
        // (b) c is elected by b, writes its no-op at the same index, and crashes.
        .at('b', 'm')
        .at('c', 't')
        .settle('bc', 2)
        .at('c', 'wx')
        .lose()
        // (c) a is elected by b.
        .at('a', 't')
        .settle('ab', 3),
    reaches: [elected('c', 4)],
    gate: [{ at: { a: 'aa', c: 't' }, rounds: 0 }],
    campaign: [{ at: { a: 'aa', c: 't' }, anywhere: 'x', rounds: 0 }],
  },
  'a divergent log': {
    prepare: () =>
      led()
        // c is elected by b, writes a no-op that no other node gets, and crashes.
        .at('b', 'm')
        .at('c', 't')
        .settle('bc', 2)
        .at('c', 'wx')
        .lose()
        // a is elected by b, commits another no-op at that index, and sends a heartbeat.
        .at('a', 'xt')
        .settle('ab')
        .lose()
        .at('a', 't'),
    reaches: [{ input: { message: { from: 'c', refused: false, lastPosition: { term: 3 } } } }],
    gate: [{ at: { a: 'aa' }, anywhere: 'tx', rounds: 0 }],
    campaign: [{ at: { a: 'paa' }, anywhere: 'tx', rounds: 0 }],
  },
  'a leader that replaces itself': {
    prepare: () => replacing(['a']),
    reaches: [{ type: 'elected', term: 2 }],
    gate: [{ at: { a: 'aa' }, rounds: 0 }],
    campaign: [
      { at: { a: 'a' }, anywhere: 'x', rounds: 0 },
      { at: { a: 'a' }, anywhere: 't', rounds: 0 },
    ],
  },
  'a change of all voters': {
    prepare: () => replacing(voters),
    alike: 'bc',
    reaches: [elected('d', 2)],
    gate: [
      { at: { a: 'aa', b: 't' }, rounds: 0 },
      { at: { a: 'a', b: 't', d: 't' }, rounds: 0 },
    ],
    campaign: [{ at: { a: 'aa' }, anywhere: 'tx', rounds: 0 }],
  },
  'a snapshot during a write': {
    prepare: () =>
      led({ config: { ...config, limits: { trailingEntries: 0 } } })
        // a is writing two commands that no other node gets.
        .at('a', 'pp')
        .lose()
        // b is elected by c. Its no-op is on the way to a, and may be in a's write later on.
        .at('c', 'm')
        .at('b', 't')
        .settle('bc')
        .lose({ except: 'appendEntriesCall' })
        // b compacts its log, and sends a heartbeat.
        .at('b', 'swt'),
    reaches: [{ to: 'a', input: { type: 'snapshotReceived' } }],
    gate: [
      { at: { b: 'paa' }, rounds: 0 },
      { at: { a: 't' }, rounds: 0 },
      { at: { a: 'jsx', b: 'aa' }, rounds: 0 },
    ],
    campaign: [{ at: { a: 'jx', b: 'paa' }, rounds: 0 }],
  },
  'a transfer with a pending read': {
    prepare: () => led().at('a', 'rh'),
    reaches: [{ type: 'answered', id: 'b' }],
    gate: [{ anywhere: 'r', rounds: 2 }],
    campaign: [{ anywhere: 'rx', rounds: 2 }],
  },
  'a disk emptied in the first election': {
    prepare: () => fresh(startRules),
    alike: 'abc',
    reaches: [{ input: { kind: 'barrierCall' } }],
    gate: [{ anywhere: 'tte', rounds: 0 }],
    campaign: [
      { anywhere: 'ttex', rounds: 0 },
      { at: { a: 'ta', b: 't' }, anywhere: 'e', rounds: 0 },
    ],
  },
  'a disk emptied after a commit': {
    prepare: () =>
      led({
        ...startRules,
        change: toJointConsensus(toDemoted(abc, 'c'), ['c'], []),
      })
        // Only a and c have the committed command.
        .at('a', 'p')
        .settle('ac')
        .lose()
        .at('c', 'e'),
    reaches: [{ input: { kind: 'barrier' } }],
    gate: [{ at: { a: 'aaaaaa' }, anywhere: 't', rounds: 0 }],
    campaign: [{ at: { a: 'caaaaaa' }, anywhere: 't', rounds: 0 }],
  },
} satisfies Record<string, Scenario>;

export type ScenarioName = keyof typeof scenarios;
