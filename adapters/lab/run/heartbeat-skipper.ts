/**
 * Most of a long run is heartbeats that change nothing. A preview leaves them out, except in one
 * period. The core has no clock, so later timers don't change its actions.
 */
import { sentBetween } from '../../views/history.js';
import { kinds, summaryOf } from '../../views/message-kinds.js';
import type { Period } from './history.js';
import type { LabNetwork } from './network.js';
import { longestRoundTripMs } from './network.js';
import type { LabAction, LabNode } from './node.js';
import { heartbeatMs } from './node.js';
import type { Plan, Step } from './plan.js';
import { RuleBreakingNode } from './rules.js';
import type { World } from './world.js';

type Dropped = Extract<LabAction, { type: 'dropped' }>;

/** After a fault, all timeouts have had their effect within this time. */
const afterFaultMs = 800;
/** Any other action has had its effects after one round of heartbeats. */
const afterActionMs = heartbeatMs;

/** Keep one round before a fault, so that the followers' timers match the whole run. */
const beforeFaultMs = 2 * heartbeatMs;
/** Keep heartbeats that can be in flight at a request: links deliver in order, so they delay it. */
const beforeRequestMs = longestRoundTripMs;

const isRequest = ({ type }: Step): boolean => type === 'write' || type === 'read';

export class HeartbeatSkipper {
  /** Something has happened while heartbeats were left out, so the preview may be wrong. */
  isUnreliable = false;
  private busyUntil = afterFaultMs;
  private skippedUntil = 0;

  constructor(
    private readonly world: World,
    private readonly network: LabNetwork,
    private readonly plan: Plan,
    /** No heartbeats are left out in this period. */
    private readonly detailedPeriod: Period,
  ) {}

  onStep(step: Step): void {
    this.keepHeartbeatsFor(isRequest(step) ? afterActionMs : afterFaultMs);
  }

  onAction(action: LabAction): void {
    const hasBrokenRule = this.plan.broken.length > 0;
    if (action.type === 'dropped' && !this.isInvalidFromNonLeader(action)) return;
    // With a broken rule, such a change can isolate a leader. Keep heartbeats until it steps down.
    const isRoleOrConfigChange = action.type === 'roleChanged' || action.type === 'configChanged';
    if (hasBrokenRule && isRoleOrConfigChange) this.keepHeartbeatsFor(afterFaultMs);
    const isRoutine = 'message' in action && kinds[summaryOf(action.message).kind].isRoutine;
    if (isRoutine !== true) this.keepHeartbeatsFor(afterActionMs);
  }

  /**
   * With a broken rule, a leader can get replies that it must drop. Keep heartbeats then: after
   * some rounds without a valid reply, the leader resends entries or steps down.
   */
  private isInvalidFromNonLeader({ from, reason }: Dropped): boolean {
    return reason === 'invalid' && this.world.nodes.get(from ?? '')?.core?.role !== 'leader';
  }

  private keepHeartbeatsFor(ms: number): void {
    const { now } = this.world.time;
    this.isUnreliable ||= now < this.skippedUntil;
    this.busyUntil = Math.max(this.busyUntil, now + ms);
  }

  /** If all is quiet, delays the timers of a leader and its followers by whole heartbeats. */
  beforeHeartbeat(leader: LabNode): void {
    const { now } = this.world.time;
    if (now <= this.busyUntil) return;
    for (const node of this.world.nodes.values()) {
      if (node.hasWrittenRecently || (node.isPaused && this.willResume(node))) return;
    }
    const steps = this.plan.steps.filter(({ at }) => at > now);
    const delayMs = Math.ceil((this.firstNeededAt(steps) - now) / heartbeatMs) * heartbeatMs;
    if (delayMs <= 0) return;
    // A request may come before the next heartbeat. That does not make the preview unreliable.
    this.skippedUntil = Math.min(now + delayMs, steps.at(0)?.at ?? Infinity);
    leader.delayTimer(delayMs);
    if (leader.core instanceof RuleBreakingNode) leader.core.skipRounds(delayMs / heartbeatMs);
    const lastRound = sentBetween(this.network, now - heartbeatMs - 1, now);
    for (const { from, to, summary } of lastRound) {
      const isFollower = to === leader.id && summary.kind === 'acknowledged';
      if (isFollower) this.world.nodes.get(from)?.delayTimer(delayMs);
    }
  }

  /** A node that resumes answers every heartbeat that has arrived meanwhile. */
  private willResume({ id }: LabNode): boolean {
    const { now } = this.world.time;
    return this.plan.steps.some(({ type, on, at }) => type === 'resume' && on === id && at >= now);
  }

  /** The earliest time at which the page or a later step needs heartbeats. */
  private firstNeededAt(steps: readonly Step[]): number {
    const { from, to } = this.detailedPeriod;
    const end = this.world.time.now > to ? this.plan.until : from;
    const times = steps.map(
      (step) => step.at - (isRequest(step) ? beforeRequestMs : beforeFaultMs),
    );
    return Math.min(end - beforeFaultMs, ...times);
  }
}
