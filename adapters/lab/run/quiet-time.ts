/**
 * Most of a long run is heartbeats that change nothing. A preview leaves them out where nobody
 * looks. The core has no clock, so it does not notice that its timers fire later.
 */
import { sentBetween } from '../../views/history.js';
import { kinds, summaryOf } from '../../views/message-kinds.js';
import type { Period } from './history.js';
import type { LabNetwork } from './network.js';
import type { LabAction, LabNode } from './node.js';
import { heartbeatMs } from './node.js';
import type { Plan, Step } from './plan.js';
import type { World } from './world.js';

/** After a fault, all timeouts have had their effect within this time. */
const afterFaultMs = 800;
/** After anything else, one heartbeat and its answers show that nothing follows. */
const afterActionMs = heartbeatMs;

export class QuietTime {
  /** Something has happened while heartbeats were left out, so the preview may be wrong. */
  wasDisturbed = false;
  private busyUntil = afterFaultMs;
  private skippedUntil = 0;

  constructor(
    private readonly world: World,
    private readonly network: LabNetwork,
    private readonly plan: Plan,
    /** The time that keeps its heartbeats. */
    private readonly shown: Period,
  ) {}

  onStep({ type }: Step): void {
    this.stayBusy(type === 'write' || type === 'read' ? afterActionMs : afterFaultMs);
  }

  onAction(action: LabAction): void {
    if (action.type === 'dropped') return;
    const isRoutine = 'message' in action && kinds[summaryOf(action.message).kind].isRoutine;
    if (isRoutine !== true) this.stayBusy(afterActionMs);
  }

  private stayBusy(ms: number): void {
    const { now } = this.world.time;
    this.wasDisturbed ||= now < this.skippedUntil;
    this.busyUntil = Math.max(this.busyUntil, now + ms);
  }

  /** If all is quiet, delays the timers of a leader and its followers by whole heartbeats. */
  beforeHeartbeat(leader: LabNode): void {
    const { plan, shown } = this;
    const { now } = this.world.time;
    if (now <= this.busyUntil) return;
    for (const { isBusy } of this.world.nodes.values()) if (isBusy) return;
    const nextStepAt = plan.steps.find(({ at }) => at > now)?.at ?? plan.until;
    const end = now > shown.to ? nextStepAt : Math.min(nextStepAt, shown.from);
    // A whole round before the end sets all timers as they are in the whole run.
    const delayMs = (Math.floor((end - now) / heartbeatMs) - 1) * heartbeatMs;
    if (delayMs <= 0) return;
    this.skippedUntil = now + delayMs;
    leader.delayTimer(delayMs);
    const lastRound = sentBetween(this.network, now - heartbeatMs - 1, now);
    for (const { from, to, summary, isLost } of lastRound) {
      const hasArrived = from === leader.id && summary.kind === 'heartbeat' && !isLost;
      if (hasArrived) this.world.nodes.get(to)?.delayTimer(delayMs);
    }
  }
}
