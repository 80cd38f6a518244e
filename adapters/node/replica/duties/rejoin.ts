/**
 * The leader's part when a member returns without its data: the member becomes a non-voter, catches
 * up, and becomes a voter again. The member's part is in `start/rules.ts`. A member without a port
 * asks for no barrier: see `demotion.ts`.
 */
import type { Observable, ObservableInput, SchedulerLike } from 'rxjs';
import {
  auditTime,
  catchError,
  defer,
  EMPTY,
  exhaustMap,
  filter,
  ignoreElements,
  merge,
  switchMap,
  timer,
} from 'rxjs';
import {
  isMember,
  isVoter,
  toDemoted,
  toJointConsensus,
  uniqueNodes,
} from '../../../../lib/index.js';
import type { LogIndex, NodeId } from '../../../../lib/index.js';
import { NotApplied } from '../../../errors.js';
import type { StateMachine } from '../../../state-machine/state-machine.js';
import type { MemberAddress } from '../requests/command-log.js';
import type { MembershipChanger } from './membership.js';
import type { TrackedStatus } from '../status.js';
import type { NodeAnswer, NodeRequest } from '../protocol.js';
import {
  incarnationIn,
  incarnationItems,
  incarnationNote,
  sameIncarnation,
} from '../start/incarnations.js';
import type { Note } from '../state/notes.js';
import type { Connect } from '../peers.js';
import type { PromotionOptions, Readiness } from './promotion.js';
import { readinessOf } from './promotion.js';

export interface RejoinOptions {
  readonly connect: Connect;
  readonly tracker: TrackedStatus;
  readonly membership: Pick<MembershipChanger, 'changeAutomatically'>;
  readonly stateMachine: Pick<
    StateMachine<unknown, MemberAddress | Note, unknown>,
    'dispatch' | 'appliedIndex'
  >;
  /** The addresses that the log has. */
  readonly memberAddresses: () => ReadonlyMap<NodeId, string>;
  readonly notes: () => ReadonlyMap<string, string>;
  readonly scheduler?: SchedulerLike | undefined;
}

/** The leader asks a non-voter for its progress at most once in this time. */
const progressIntervalMs = 100;

/** The next check may have to measure the state again. */
const tooSmallPauseMs = 5000;

export class Barriers {
  private lastIndex: LogIndex = 0;
  /** The incarnations that are proposed and not applied yet. */
  private readonly proposed = new Map<NodeId, LogIndex>();

  constructor(private readonly options: RejoinOptions) {}

  /**
   * Commits an entry, makes the asking node a non-voter, and then logs its incarnation if it names
   * one. Answers with a committed position at or after all of them.
   */
  async commit(request: Extract<NodeRequest, { type: 'barrier' }>): Promise<NodeAnswer> {
    const { id: asking, incarnation } = request;
    const { tracker, membership, stateMachine } = this.options;
    const { id, term } = tracker.current;
    if (asking === id) throw new NotApplied(`another node with the id ${id} leads`);
    await this.commitEntry();
    // The request can arrive twice. If an earlier copy began the demotion, wait for its commit.
    const { config: newest, isCommitted } = tracker.config$.value;
    if (incarnation !== sameIncarnation && (isVoter(newest, asking) || !isCommitted)) {
      await membership.changeAutomatically((config) =>
        config.voters.includes(asking) ? toDemoted(config, asking) : null,
      );
    }
    if (incarnation) await this.logIncarnation(asking, incarnation);
    // The index can become an incarnation, so two disks must not get the same one.
    while (stateMachine.appliedIndex === this.lastIndex) await this.commitEntry();
    // Otherwise the term of the last entry is not known.
    if (tracker.current.term !== term) throw new NotApplied('the term has changed: try again');
    const index = (this.lastIndex = stateMachine.appliedIndex);
    const member = isMember(tracker.current.config, asking);
    return { type: 'barrier', term, index, isMember: member };
  }

  /** The entry changes nothing: it repeats the address of this node. */
  private commitEntry(): Promise<unknown> {
    const { tracker, stateMachine, memberAddresses } = this.options;
    const { id } = tracker.current;
    return stateMachine.dispatch({ id, address: memberAddresses().get(id) ?? null });
  }

  private async logIncarnation(id: NodeId, incarnation: LogIndex): Promise<void> {
    const { tracker, stateMachine, notes } = this.options;
    const note = incarnationNote(id);
    const newest = Math.max(incarnationIn(notes(), note), this.proposed.get(id) ?? 0);
    if (incarnation < newest || incarnation > stateMachine.appliedIndex) {
      throw new NotApplied(`${incarnation} is not the newest incarnation of ${id}`);
    }
    const items = incarnationItems(notes(), uniqueNodes(tracker.current.config), id, incarnation);
    this.proposed.set(id, incarnation);
    try {
      await Promise.all(items.map((item) => stateMachine.dispatch(item)));
    } finally {
      if (this.proposed.get(id) === incarnation) this.proposed.delete(id);
    }
  }
}

/**
 * While this node leads, makes each non-voter a voter once it is ready. Only a message from the
 * non-voter starts a check. Emits nothing. Without `needsAnswer`, a node that can't be asked for
 * its status is checked only by the core.
 */
export function promoteNonVoters(
  node: PromotionOptions & Pick<RejoinOptions, 'membership'>,
  needsAnswer: boolean,
): Observable<never> {
  const { tracker, membership, scheduler } = node;
  const promote = (id: NodeId, { type }: Readiness): ObservableInput<unknown> => {
    if (type === 'tooSmall') return timer(tooSmallPauseMs, scheduler);
    if (type === 'behind' || (type === 'silent' && needsAnswer)) return EMPTY;
    const promoted$ = defer(() =>
      membership.changeAutomatically((config) =>
        config.nonVoters.includes(id) ? toJointConsensus(config, [id], []) : null,
      ),
    );
    // The next message of the non-voter starts another try.
    return promoted$.pipe(catchError(() => EMPTY));
  };
  const attempts$ = (id: NodeId): Observable<unknown> =>
    tracker.sender$.pipe(
      filter((from) => from === id),
      auditTime(progressIntervalMs, scheduler),
      exhaustMap(() => readinessOf(id, node).pipe(switchMap((each) => promote(id, each)))),
    );
  return tracker.whileLeader(tracker.config$).pipe(
    switchMap(({ config }) => merge(...config.nonVoters.map(attempts$))),
    ignoreElements(),
  );
}
