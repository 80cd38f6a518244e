/**
 * What protects a `customReplica` without the start rules. Each node saves which members it has
 * seen with data. If one of them grants a pre-vote in term 0, it has lost its store, and its
 * pre-vote counts only when all other voters that were seen with data have granted theirs.
 */
import { defer, mergeMap, mergeWith, Subject, tap } from 'rxjs';
import type { NetworkAction } from '../../../lib/action.js';
import type { ClusterConfig } from '../../../lib/cluster-config.js';
import { isMember } from '../../../lib/cluster-config.js';
import type { NetworkInput } from '../../../lib/input.js';
import type { Message, PreVoteCall } from '../../../lib/message.js';
import type { NodeId, Term } from '../../../lib/position.js';
import type { Store } from '../../storage/store.js';
import type { Devices } from '../options.js';
import { votersOf } from './rules.js';

type Bytes = Uint8Array;
type Received = NetworkInput<Bytes, Bytes>;

interface EmptyVoterOptions {
  readonly knownPeers: Store<Bytes, Bytes>['knownPeers'];
  readonly id: NodeId;
  readonly config: () => ClusterConfig;
  readonly warn: (text: string) => void;
}

/**
 * In Raft, followers send each other nothing. Here they exchange their terms in replies to these
 * rounds, which no pre-vote has. So a node without this protection drops them as stale.
 */
const greeting = { question: 0, answer: 2 ** 32 };

export function guardEmptyVoters(
  network: Devices['network'],
  { id, config, knownPeers, warn }: EmptyVoterOptions,
): Devices['network'] {
  return (action$) =>
    defer(() => {
      const greeting$ = new Subject<NetworkAction<Bytes, Bytes>>();
      let known = knownPeers?.saved ?? [];
      /** The term of the last message of the core, which is durable. */
      let term: Term = 0;
      let replies = 0;
      let call: PreVoteCall | null = null;
      const granted = new Set<NodeId>();
      const held = new Map<NodeId, Received>();
      const warned = new Set<NodeId>();

      const otherVoters = (): NodeId[] => votersOf(config()).filter((each) => each !== id);
      const greet = (to: NodeId, round: number): void => {
        const message = { type: 'preVoteReply', from: id, term, round } as const;
        greeting$.next({ type: 'sendMessage', to, message });
      };

      const onSent = (message: Message<Bytes>): void => {
        term = message.term;
        if (message.type === 'preVoteCall') {
          call = message;
          granted.clear();
          held.clear();
        } else if (message.type === 'appendEntriesReply') {
          replies += 1;
          // A greeting can be lost, so it is repeated with the 2nd, 4th, 8th … reply to a leader.
          if ((replies & (replies - 1)) !== 0) return;
          for (const to of otherVoters()) if (!known.includes(to)) greet(to, greeting.question);
        }
      };

      const warnOnce = (empty: NodeId, awaited: readonly NodeId[]): void => {
        if (warned.has(empty)) return;
        warned.add(empty);
        warn(
          held.has(empty) && awaited.length > 0
            ? `${empty} has lost its store, so ${id} needs the vote of ${awaited.join(' and ')}. ` +
                'To go on with the risk of losing acknowledged commands, set startRules: false'
            : `${id} counts the vote of ${empty}, whose store is empty. If ${empty} ran before, ` +
                'acknowledged commands may be lost: set startRules: true, or never reuse an id',
        );
      };

      const onReceived = (input: Received): Received[] => {
        if (input.type !== 'received') return [input];
        const { message } = input;
        const { from } = message;
        if (message.term > 0 && !known.includes(from) && isMember(config(), from)) {
          known = [...known.filter((each) => isMember(config(), each)), from];
          knownPeers?.note(known);
        }
        if (message.type !== 'preVoteReply' || !isMember(config(), from)) return [input];
        if (message.round === greeting.question) greet(from, greeting.answer);
        if (message.round === greeting.question || message.round === greeting.answer) return [];
        if (message.round !== call?.round || call.term === 0) return [input];
        granted.add(from);
        const isLost = message.term === 0 && known.includes(from);
        if (isLost) held.set(from, input);
        const silent = otherVoters().filter((each) => !granted.has(each));
        const awaited = silent.filter((each) => known.includes(each));
        const isRisky = silent.length > 0 && (isLost || call.lastPosition.term > 0);
        if (message.term === 0 && isRisky) warnOnce(from, awaited);
        return [...(isLost ? [] : [input]), ...(awaited.length === 0 ? held.values() : [])];
      };

      return action$.pipe(
        tap({
          next: (action) => 'message' in action && onSent(action.message),
          complete: () => greeting$.complete(),
        }),
        mergeWith(greeting$),
        network,
        mergeMap(onReceived),
      );
    });
}
