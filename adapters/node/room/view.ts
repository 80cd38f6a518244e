/** What a member shows of its room: the log's members, together with who is online. */
import type { ClusterConfig } from '../../../lib/index.js';
import { comparePositions, isMember, isVoter } from '../../../lib/index.js';
import { hasQuorum } from '../../../lib/internal.js';
import type { OwnView } from '../replica/duties/own-view.js';
import type { Identity } from './identity.js';
import { areRelated } from './identity.js';
import { maxVoters } from './limits.js';
import type { Member, RoomStatus } from './options.js';
import type { Presence } from './presence.js';

/** Each `about` is still encoded. */
export interface RoomView {
  readonly members: readonly Member<string>[];
  readonly status: RoomStatus<string>;
  /** Null unless the leader has removed this member, or not added it yet: the number of others. */
  readonly othersIfOutside: number | null;
  /** This member has left its room, and only a history that continues it has a leader. */
  readonly isReturning: boolean;
}

/** `settled`: the last complete change. Until then, a new voter can't replace one that crashes. */
export function viewOf(
  { id, tracker, replicated, lastPosition }: OwnView,
  presence: Presence,
  { hasLeft, history }: Identity,
  settled: ClusterConfig = tracker.current.config,
): RoomView {
  const { config, role } = tracker.current;
  const { online, isConnected } = presence;
  const members = [...replicated.notes].map(([each, about]) => ({
    id: each,
    about,
    isVoter: settled.voters.includes(each),
    isOnline: online.has(each),
  }));
  // A learner starts no election, so its core does not notice that the leader is gone.
  const followed = tracker.leader$.value;
  const leaderId = followed !== null && online.get(followed)?.isLeader ? followed : null;
  const { index } = tracker.config$.value;
  const leaders = [...online.values()].filter(({ isLeader }) => isLeader);
  const listed = leaders.find((each) => each.members && each.appliedIndex >= index)?.members;
  const othersIfOutside = listed && !listed.includes(id) ? listed.length : null;
  const isReturning = hasLeft && leaders.length === 0 && areRelated(presence.target, history);
  const isOutside = othersIfOutside !== null || isReturning;
  const isInside = replicated.notes.has(id) && isMember(config, id) && !isOutside;
  const isWaiting = leaders.length === 0 && members.length > 0 && !isReturning;
  const isServed = isInside && leaderId !== null;
  const phase = isServed ? 'ready' : isInside || isWaiting ? 'waiting' : 'joining';
  const mayVote = online.get(id)?.mayVote !== false;
  const awaitsVote = mayVote && !settled.voters.includes(id) && settled.voters.length < maxVoters;
  // These know the later changes of the voters.
  const newer = [...online].filter(
    ([, each]) => comparePositions(each.lastPosition, lastPosition()) > 0,
  );
  const hasMajority =
    hasQuorum(config, (each) => online.has(each)) && !newer.some(([, each]) => each.lacksMajority);
  const lacksMajority = isWaiting && presence.hasListened && !hasMajority;
  const waitingFor = members.filter(
    (each) => lacksMajority && isVoter(config, each.id) && !each.isOnline,
  );
  const canContinueAlone =
    lacksMajority &&
    presence.isConnectionSettled &&
    mayVote &&
    newer.every(([, each]) => each.mayVote === false);
  const status: RoomView['status'] = {
    phase,
    isReady: isServed && tracker.current.isReady && !awaitsVote,
    role,
    leaderId,
    waitingFor,
    canContinueAlone,
    hasRival: presence.hasRival,
    isConnected,
    shouldReload: presence.isOutdated,
  };
  return { members, status, othersIfOutside, isReturning };
}
