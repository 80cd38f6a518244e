/** Scenarios in which a disk is wiped, copied or doubled. `events.ts` has the marks. */
import type { ClusterConfig, Message } from '../../../lib/index.js';
import { clusterOf, isVoter, lastIndex, toDemoted, toJointConsensus } from '../../../lib/index.js';
import type { Cluster } from './cluster.js';
import type { Setup } from './member.js';
import type { Scenario } from './scenarios.js';
import { elected, fresh, led } from './scenarios.js';

const config = { announceCommits: false };
const learning: ClusterConfig = { ...clusterOf(['a', 'b', 'c']), nonVoters: ['d'] };

/** Only a and c have a committed command. A pre-vote of c from before is on its way to b. */
const withoutB = (setup: Partial<Setup> = {}): Cluster =>
  led(setup)
    .at('c', 'km')
    .at('b', 't')
    .settle('c')
    .at('a', 'p')
    .settle('ac')
    .lose({ except: 'preVoteReply' });

/** The steps of an operator: a demotion, and then a promotion. */
const repairOfC = (current: ClusterConfig): ClusterConfig =>
  isVoter(current, 'c') ? toDemoted(current, 'c') : toJointConsensus(current, ['c'], []);

const message = (fields: object): object => ({ input: { message: fields } });

const refusalOf = (from: string): object => message({ from, refused: true, priority: -1 });

const hasEntryUpTo = (index: number, sent: Message<string>): boolean =>
  sent.type === 'appendEntriesCall' && sent.entries.length > 0 && lastIndex(sent.entries) <= index;

export const lostData = {
  'an emptied voter': {
    prepare: () => withoutB(),
    reaches: [{ type: 'excluded' }],
    gate: [
      { at: { a: 'ta', b: 't' }, anywhere: 'e', rounds: 0 },
      { at: { a: 'ta', b: 't', c: 'nx' }, rounds: 0 },
    ],
    campaign: [{ at: { a: 'ta', c: 'e' }, anywhere: 'tx', rounds: 0 }],
  },
  'an emptied voter that rejoins': {
    prepare: () =>
      withoutB({ config: { ...config, rejoins: true } })
        .at('c', 'n')
        .at('a', 't'),
    reaches: [refusalOf('c')],
    gate: [{ at: { c: 'tx' }, rounds: 0 }],
    campaign: [{ at: { a: 'a' }, anywhere: 'ttx', rounds: 0 }],
  },
  'an emptied voter that is demoted and promoted': {
    prepare: () =>
      withoutB({ config: { ...config, rejoins: true }, change: repairOfC })
        .lose()
        .at('c', 'e')
        .at('a', 'c')
        .settle('ab'),
    reaches: [
      message({ from: 'a', entries: { configs: [{ config: { nonVoters: { length: 0 } } }] } }),
    ],
    gate: [{ at: { a: 'caaa' }, anywhere: 't', rounds: 0 }],
    campaign: [{ at: { a: 'caaa', c: 'tx' }, rounds: 0 }],
  },
  'a deposed leader and a voter without its data': {
    // b is elected by c, and commits its no-op. a still acts as a leader.
    prepare: () => led().at('c', 'km').at('b', 't').settle('bc').lose(),
    reaches: [refusalOf('c')],
    gate: [
      { at: { a: 'praa', c: 'e' }, rounds: 0 },
      { at: { a: 'praa', c: 'o' }, rounds: 0 },
    ],
    campaign: [{ at: { a: 'praaa', b: 'pa', c: 'nx' }, rounds: 0 }],
  },
  'a deposed leader and its former learner': {
    prepare: () =>
      led({ change: toJointConsensus(learning, ['d'], ['c']) }, 'abcd')
        .configure('a', learning)
        .settle('abcd')
        // b is elected, and replaces c by d. Only b and d have the final configuration.
        .at('cd', 'm')
        .at('b', 't')
        .settle('bcd')
        .at('b', 'c')
        .settle('c')
        .settle('bd')
        // a still acts as a leader, and has called d since its disk was wiped.
        .at('d', 'n')
        .at('a', 't')
        .settle('d')
        // a gets the answer of d, and the entries of b up to the joint configuration.
        .keep((to, sent) => to === 'a' && (sent.from === 'd' || hasEntryUpTo(5, sent))),
    reaches: [message({ type: 'appendEntriesCall', from: 'a' })],
    gate: [{ at: { a: 'taa' }, rounds: 0 }],
    campaign: [{ at: { a: 'taa' }, anywhere: 't', rounds: 0 }],
  },
  'a founder that joins again': {
    prepare: () => {
      const alone = { ...clusterOf(['a']), nonVoters: ['b'] };
      const change = (current: ClusterConfig) => toJointConsensus(current, ['a'], []);
      const limits = { entriesPerMessage: 3 };
      return (
        led({ voters: ['a'], config: { ...config, limits }, change }, 'ab')
          .configure('a', alone)
          .at('a', 't')
          .settle('ab')
          .configure('a', toJointConsensus(alone, ['b'], ['a']))
          .settle('ab')
          // b leads alone. The log that it will send begins with a as the only voter.
          .at('a', 'n')
          .configure('b', { ...clusterOf(['b']), nonVoters: ['a'] })
          .at('b', 't')
          .settle('a')
          .settle('b')
      );
    },
    reaches: [message({ from: 'a', refused: false, lastPosition: { index: 7 } })],
    gate: [
      { at: { a: 't', b: 'c' }, rounds: 0 },
      { at: { a: 'tx' }, rounds: 0 },
    ],
    campaign: [{ at: { a: 'tx', b: 'ca' }, rounds: 0 }],
  },
  'an older copy': {
    prepare: () => withoutB().lose().at('c', 'o').at('a', 'x'),
    reaches: [elected('a', 2)],
    gate: [{ at: { a: 't', b: 't', c: 't' }, rounds: 0 }],
    campaign: [{ at: { a: 'ta', b: 't', c: 't' }, anywhere: 'x', rounds: 0 }],
  },
  'a copy from before a vote': {
    // b is elected by c, and crashes before it writes its no-op.
    prepare: () =>
      led().at('c', 'km').at('b', 't').settle('bc', 2).at('ab', 'x').lose().at('c', 'o'),
    reaches: [{ type: 'elected', term: 3 }],
    gate: [{ at: { a: 't', b: 't' }, rounds: 0 }],
    campaign: [{ at: { a: 't', b: 't', c: 'x' }, rounds: 0 }],
  },
  'a cluster that was moved': {
    prepare: () => led().at('a', 'p').settle('ac').lose().at('abc', 'o'),
    reaches: [{ type: 'elected', term: 2 }],
    gate: [{ at: { a: 't', b: 't', c: 't' }, rounds: 0 }],
    campaign: [{ at: { a: 'taa', b: 't', c: 't' }, rounds: 0 }],
  },
  'a doubled voter': {
    prepare: () => led({ doubled: 'c' }).double('c').at('a', 'p').settle('ac').lose(),
    reaches: [refusalOf('c')],
    gate: [
      { at: { a: 'ta', b: 't', C: 'et' }, rounds: 0 },
      { at: { a: 'ta', b: 't', C: 'ot' }, rounds: 0 },
    ],
    campaign: [{ at: { a: 'ptaa', b: 't', C: 'nt' }, rounds: 0 }],
  },
  'a voter that is doubled in the first election': {
    prepare: () => fresh({ doubled: 'c' }).double('c'),
    reaches: [{ type: 'elected' }, { type: 'replaced' }],
    gate: [{ at: { a: 't', b: 't', C: 'e' }, rounds: 0 }],
    campaign: [{ at: { a: 'ta', b: 't', C: 'e' }, rounds: 0 }],
  },
} satisfies Record<string, Scenario>;
