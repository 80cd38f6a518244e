/**
 * Most of a long run is heartbeats that change nothing. A preview leaves them out, except in one
 * period. The core has no clock, so later timers don't change its actions.
 */
import { sentBetween } from '../../views/history.js';
import { kinds, summaryOf } from '../../views/message-kinds.js';
import type { Period } from './history.js';
import type { LabNetwork } from './network.js';
import type { LabAction, LabNode } from './node.js';
import { heartbeatMs } from './node.js';
import type { Plan, Step } from './plan.js';
import { RuleBreakingNode } from './rules.js';
import type { World } from './world.js';

/** After a fault, all timeouts have had their effect within this time. */
const afterFaultMs = 800;
/** Any other action has had its effects after one round of heartbeats. */
const afterActionMs = heartbeatMs;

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

  onStep({ type }: Step): void {
    this.keepHeartbeatsFor(type === 'write' || type === 'read' ? afterActionMs : afterFaultMs);
  }

  onAction(action: LabAction): void {
    const hasBrokenRule = this.plan.broken.length > 0;
    if (action.type === 'dropped' && (!hasBrokenRule || this.isFromSecondLeader(action))) return;
    // With a broken rule, such a change can isolate a leader. Keep heartbeats until it steps down.
    const isRoleOrConfigChange = action.type === 'roleChanged' || action.type === 'configChanged';
    if (hasBrokenRule && isRoleOrConfigChange) this.keepHeartbeatsFor(afterFaultMs);
    const isRoutine = 'message' in action && kinds[summaryOf(action.message).kind].isRoutine;
    if (isRoutine !== true) this.keepHeartbeatsFor(afterActionMs);
  }

  /** A node ignores the heartbeats of a second leader in its term. */
  private isFromSecondLeader({ from, reason }: Extract<LabAction, { type: 'dropped' }>): boolean {
    return reason === 'invalid' && this.world.nodes.get(from ?? '')?.core?.role === 'leader';
  }

  private keepHeartbeatsFor(ms: number): void {
    const { now } = this.world.time;
    this.isUnreliable ||= now < this.skippedUntil;
    this.busyUntil = Math.max(this.busyUntil, now + ms);
  }

  /** If all is quiet, delays the timers of a leader and its followers by whole heartbeats. */
  beforeHeartbeat(leader: LabNode): void {
    const { plan, detailedPeriod } = this;
    const { now } = this.world.time;
    if (now <= this.busyUntil) return;
    for (const { isBusy } of this.world.nodes.values()) if (isBusy) return;
    const nextStepAt = plan.steps.find(({ at }) => at > now)?.at ?? plan.until;
    const end = now > detailedPeriod.to ? nextStepAt : Math.min(nextStepAt, detailedPeriod.from);
    // Keep the last round before `end`: it resets the timers of the followers as in a full run.
    const delayMs = (Math.floor((end - now) / heartbeatMs) - 1) * heartbeatMs;
    if (delayMs <= 0) return;
    this.skippedUntil = now + delayMs;
    leader.delayTimer(delayMs);
    if (leader.core instanceof RuleBreakingNode) leader.core.skipRounds(delayMs / heartbeatMs);
    const lastRound = sentBetween(this.network, now - heartbeatMs - 1, now);
    for (const { from, to, summary } of lastRound) {
      const isFollower = to === leader.id && summary.kind === 'acknowledged';
      if (isFollower) this.world.nodes.get(from)?.delayTimer(delayMs);
    }
  }
}
