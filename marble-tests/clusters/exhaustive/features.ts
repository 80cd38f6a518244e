/** The features that `pairs.ts` combines. `events.ts` has the marks. */
import type { NodeId } from '../../../lib/index.js';
import type { Cluster } from './cluster.js';

/** The nodes of a pair, with a letter for each. a leads when the search begins. */
export interface Cast {
  readonly ids: string;
  readonly voters: string;
  /** The last voter. A transfer goes to it, even if it is behind. */
  readonly successor: NodeId;
  /** The node that misses entries: the non-voter n, or else the successor. */
  readonly behind: NodeId;
}

export interface Feature {
  /** Whether it can happen among these nodes. By default, it can. */
  readonly fits?: (cast: Cast) => boolean;
  /** Begins and ends with a as the leader. */
  readonly prepare?: (cluster: Cluster, cast: Cast) => void;
  /** Rows of nodes and the marks that each of them gets. */
  readonly allows: (cast: Cast) => readonly (readonly [ids: string, marks: string])[];
  readonly reaches: (cast: Cast) => readonly object[];
}

const without = (ids: string, id: NodeId): string => ids.replace(id, '');

const message = (fields: object): object => ({ input: { message: fields } });

/** A pair prepares its features in this order. */
export const features = {
  'a non-voter': {
    prepare: (cluster, { ids, voters }) => {
      const config = { voters: voters.split(''), newVoters: [], nonVoters: ['n'] };
      cluster.configure('a', config).settle(ids).at('a', 't').settle(ids);
    },
    allows: () => [['n', 't']],
    reaches: () => [message({ type: 'appendEntriesReply', from: 'n', refused: false })],
  },
  'a truncated log': {
    fits: ({ voters }) => voters.length >= 3,
    prepare: (cluster, { ids, voters, successor, behind }) => {
      // The successor takes over, and appends commands and the change, if the pair has one.
      cluster.at('a', 'h').settle(ids).at(successor, 't').settle(ids);
      cluster
        .at(successor, 'pppc')
        .settle(successor + behind)
        .lose();
      // The other voters elect a, and commit its no-op. The successor still acts as a leader.
      const others = without(voters, successor);
      cluster.at(others, 'm').at('a', 't').settle(others).lose();
    },
    allows: () => [['a', 'a']],
    reaches: ({ behind }) => [{ type: 'truncated', id: behind }],
  },
  'a snapshot': {
    fits: ({ voters, behind }) => voters.length >= 3 || behind === 'n',
    prepare: (cluster, { ids, behind }) => {
      // a commits a command without one node, and compacts its log.
      cluster.at('a', 'p').settle(without(ids, behind)).lose().at('a', 'sw');
    },
    allows: () => [['a', 's']],
    reaches: ({ behind }) => [{ type: 'restored', id: behind }],
  },
  'a change of members': {
    allows: ({ voters }) => [
      ['a', 'a'],
      [voters, 'ccu'],
    ],
    reaches: () => [{ type: 'reconfigured' }],
  },
  'a transfer': {
    fits: ({ voters }) => voters.length >= 2,
    allows: () => [['a', 'h']],
    reaches: ({ successor }) => [
      message({ type: 'requestVoteCall', from: successor, isTransfer: true }),
      { type: 'elected', id: successor },
    ],
  },
  'a second election': {
    fits: ({ voters }) => voters.length >= 3,
    allows: () => [['b', 't']],
    reaches: () => [
      message({ type: 'requestVoteCall', from: 'b', isTransfer: false }),
      { type: 'elected', id: 'b' },
    ],
  },
  reads: {
    allows: ({ voters }) => [
      ['a', 'a'],
      [voters, 'r'],
    ],
    reaches: () => [{ type: 'answered' }],
  },
} satisfies Record<string, Feature>;

export type FeatureName = keyof typeof features;
