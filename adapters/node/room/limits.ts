/** The limits and times of a room. */

/** Each member receives all frames, so the relay's traffic grows with the square of this number. */
export const maxMembers = 32;

export const maxVoters = 5;

/** Each announcement repeats the `about` of its member. */
export const maxAboutBytes = 1024;

/**
 * A newcomer gets the log if the leader still has it, so a room keeps little of it. Each join also
 * sends the state to all pages: 2 MB can fill a link of 2 Mbit/s until commands time out. Above 64
 * MiB, the channel refuses the snapshot, so newcomers can't join.
 */
export const logBytes = 256 << 10;

/** Each member sends at least one frame per tick. A frozen page counts its pause as one tick. */
export const tickMs = 1000;

/** A member that is silent for more ticks is offline, and a learner takes its vote. */
export const offlineTicks = 3;

/** A founder looks for the room for this many ticks. The first may end just after it connects. */
export const foundingTicks = 2;

/** In an idle room, a member repeats its announcement after this many ticks. */
export const idleTicks = 20;

/** A learner gets a vote only if it has applied what the leader had this many ticks ago. */
export const lagTicks = 3;

/** A learner that is silent for more ticks is removed. */
export const awayTicks = 15;

/** The timers of a hidden tab fire once per second, and that tab must be able to lead. */
export const electionTimes = {
  heartbeatMs: 200,
  electionTimeoutMs: { minimum: 1500, jitter: 1000 },
} as const;

/** Below a tick, so that the replies show that the members are online. */
export const idleHeartbeatMs = 800;

/** A request outlasts an election with a split vote. */
export const defaultTimeoutMs = 10_000;
