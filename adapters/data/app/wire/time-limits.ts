/**
 * The time limits of an app's node, with their reasons. Many follow from two facts: followers
 * elect another leader after about 400 ms of silence, and a page first leaves a silent node after
 * 4 to 6 s.
 */
const second = 1000;
const minute = 60 * second;
const hour = 60 * minute;
const day = 24 * hour;

/** One run of a command, timer, query or migration. */
export const runTimes = {
  /** The default of `maxRunMs`. The node serves no other request during a run. */
  defaultLimitMs: 10 * second,
  /** Code gets this much time beyond the limit to unwind, before the watchdog stops it. */
  unwindMs: second,
  /** A run of this length gets a warning. A few times as long, it would start an election. */
  slowMs: 100,
  /** After slow work, other work has the leader for this part of its time. */
  pauseShare: 1 / 4,
};

/** How much longer than usual followers wait for a leader that has announced slow work. */
export const patienceTimes = {
  /** For announcements that last for minutes. A frozen leader is still replaced in seconds. */
  shortMs: 1500,
  /** Long patience is `maxRunMs` and this, which covers the watchdog and the next heartbeat. */
  beyondLimitMs: 2 * second,
  /** Even without a limit, a frozen leader must be replaced at last. */
  longestMs: 10 * minute,
};

export const nodeTimes = {
  /** A full or leaderless log has usually recovered after this time. */
  retryMs: 100,
  /** A read may get its answer this long after `timeoutMs`: enough for a round of heartbeats. */
  lateAnswerMs: 200,
  /** A node that stops waits this long for its last writes, which may lack a majority. */
  stopMs: second,
  /** Pages can cause some warnings at any rate, so each is repeated only after this time. */
  warningMs: minute,
  /** Long work logs its progress this often, so that a deploy does not look stuck. */
  progressMs: 10 * second,
  /** Comparing the program with the data reads each table, so it is not done for each commit. */
  mismatchCheckMs: second,
  /** For a step that awaits a commit or a client. With a usual slice, it would mostly wait. */
  stepMs: 40,
  /** The recent statistics cover one to two such periods: enough to see what a deploy did. */
  statisticsMs: 5 * minute,
};

export const commandTimes = {
  /** The leader returns a batch that has waited this long, because only its node has deadlines. */
  leaderQueueMs: 500,
  /** One timer checks the deadlines of all waiting commands this often. */
  sweepMs: 100,
  /** A held or lost batch is sent again after this time, about one heartbeat. */
  retryMs: 50,
  /** A deposed leader may still answer within this time, which saves a repetition. */
  lastAnswersMs: 200,
  /** A lost attempt up to this length may have been slow code, so its timeout begins anew. */
  renewableMs: minute,
  /** Clients that do not mark their repetitions send them within this time after a failover. */
  repetitionMs: 10 * second,
  /** Outcomes age in these steps. Each costs one write, and needs no synchronized clock. */
  ageMarkMs: 10 * minute,
};

export const queryTimes = {
  /** Runs up to this length are not throttled. */
  freeMs: 2,
  /** A query gets a tenth of the time, and half while its page waits for something else. */
  pausePerMs: { usual: 9, awaited: 1 },
  /** Its pause is at most this much longer than its run, so that the page stays live. */
  maxExtraPauseMs: 2 * second,
  /** Costly queries leave the node to commands for as long as they overran, up to this. */
  maxYieldMs: second,
  /** A slice of half an election timeout is announced to the followers. */
  announcedFromMs: 200,
  /** A slow query can run again at any change, so its announcement lasts this long. */
  announcedForMs: 10 * minute,
  /** From this length on, a run could make its page give up on the node. */
  blockingMs: second,
  /** After a stop, the user's queries wait this many limits. So loops get a seventh of the time. */
  holdBackLimits: 6,
  /** Equal results that cost this much in sum earn the advice to use `shared`. */
  worthSharingMs: 50,
  /** After a crash, a query starts later than repeated commands, which may have been the cause. */
  afterCrashMs: second,
};

export const timerTimes = {
  /** With the default of 20 attempts, a task outlasts an outage of about 8 hours. */
  backoffMs: second,
  maxBackoffMs: hour,
  /** Leaders are also lost to the network, which must not cost a sound timer. */
  abortPausesMs: [minute, 10 * minute],
  /** An operator can still retry a failed timer after a week off. */
  keepFailedMs: 7 * day,
};

export const taskTimes = {
  /** The default of `timeoutMs`. A new leader waits as long for an attempt of the old one. */
  timeoutMs: 30 * second,
  /** A claim outlasts the timeout by up to this, so that its leader can store the failure. */
  claimMarginMs: second,
  /** A task can compute after any `await`, so the event loop is probed this often. */
  probeMs: 100,
  /** A gap of this length between two probes is close to an election. */
  blockedMs: 300,
};

export const cronTimes = {
  /** Of the firings that are later than this, only the first runs: a downtime causes no burst. */
  catchUpMs: 5 * minute,
  /** During a deploy, the next leader may declare a missing cron again. */
  keepUndeclaredMs: day,
  /** A cron that this leader can't fire waits for a deploy, so it is tried rarely. */
  retryMs: { least: minute, most: hour },
  /** A firing further in the future came from a wrong date, which must not suspend its cron. */
  maxSkewMs: day,
};

export const migrationTimes = {
  /**
   * The first pause after each kind of failure, and its growth. Lost leaders may be a fault of the
   * network, so that pause begins short. A loop blocks the node, so that pause begins long.
   */
  pauses: {
    crash: { firstMs: 2 * second, factor: 4 },
    error: { firstMs: 10 * second, factor: 2 },
    loop: { firstMs: minute, factor: 2 },
    full: { firstMs: minute, factor: 2 },
  },
  /** Freed room ends a pause, but not before this, so that deletes cause no burst of reports. */
  shortestPauseMs: second,
  longestPauseMs: hour,
  /** A leader rises first and falls last, so it does not hand over to a node with its program. */
  rankDelaysMs: { leader: { rise: 0, fall: 2 * second }, other: { rise: second, fall: 0 } },
};

export const triggerTimes = {
  /** A leader that lacks a trigger writes nothing for this time, in which its rank can fall. */
  handOverMs: 3 * second,
  /** The pause of a pass after a failure, which doubles. An aborted run has blocked the node. */
  pauses: {
    error: { firstMs: second, longestMs: 10 * second },
    aborted: { firstMs: 30 * second, longestMs: hour },
  },
  /** The pause after a slow batch. The leader may only have been frozen, so it has a limit. */
  longestRestMs: 10 * second,
};

export const presenceTimes = {
  /** The records of a dead node vanish after a few missed renewals. */
  renewalMs: second,
  /** A page changes its record by subscribing with another input, which must not flicker. */
  vacancyMs: 500,
};

export const pageTimes = {
  /** For `authenticate`, which may ask another system, and holds a socket meanwhile. */
  authenticationMs: 10 * second,
  /** A page can't tell a slow handshake from a dead node, so its socket opens after this time. */
  handshakeMs: 2 * second,
  /** A connection beyond the limit has this time to name the one that it replaces. */
  helloMs: 5 * second,
  /** A page that waits for an answer gets a sign of life this often, and so stays. */
  aliveMs: 500,
  /** A page that sends no byte within one to two times this is gone. */
  pingMs: 30 * second,
  /** A page may ignore the closing frame, so its socket is destroyed after this time. */
  closeMs: second,
  /** A user may send the frames of this time at once, as a page does when it connects. */
  burstMs: second,
  /** The node confirms this often that it is up to date, so that pages leave a cut-off node. */
  confirmMs: second,
  /** Pages outlast an election of this length on their node. */
  stallMs: 2 * second,
  /** A waiting session checks this often whether its page should try another node. */
  recheckMs: 500,
  /** A page that returns has found no better node, so it stays longer each time. */
  staysMs: [2 * second, 10 * second, minute],
};

export const loginTimes = {
  /** The end of a login is computed again this often: timers do not follow a corrected clock. */
  recheckMs: 10 * minute,
  /** A plugin may accept a session that has expired. It is asked again only after this time. */
  shortestMs: second,
  /** If the records of a login keep changing, it pauses this long between its runs. */
  pauseMs: 20,
  /** Use renews an open login after this part of its time, since a renewal needs a handshake. */
  renewalShare: 1 / 5,
  /** The renewal follows the use by this time, so that a command has its answer first. */
  renewalDelayMs: second,
  /** For the hooks and the link between a replaced session and the browser's new cookie. */
  replacementMs: 15 * second,
  /** While an expired record exists, Better Auth can answer "expired" instead of "invalid". */
  keepExpiredMs: hour,
  /** Records that expire within this time share one sweep. */
  sweepMs: minute,
  /** A counter of the rate limiter that does not state its window is kept this long. */
  unknownWindowMs: 24 * hour,
  /** The turn of a transaction lasts at most this long for each conflict that it has had. */
  transactionTurnMs: second,
  /** A transaction asks the leader this often whether its turn has come. */
  turnPollMs: 10,
  /** After this wait, a transaction runs without a turn. */
  maxTurnWaitMs: 30 * second,
  /** If the leader gives no turns, conflicting transactions pause for a random time up to this. */
  maxConflictPauseMs: 500,
};
