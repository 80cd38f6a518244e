/** The errors of requests, membership changes and connections. */
import type { Refusal } from '../lib/action.js';
import { isInstance } from '../lib/brand.js';
import type { NodeId } from '../lib/position.js';

/** What is known about a request that has no result. */
export type Outcome =
  /** Certainly not done, neither now nor later. It is safe to try again. */
  | 'notApplied'
  /** Done, not done, or done later. Read the state to find out. */
  | 'unknown'
  /** Committed on every node, but without effect. */
  | 'failed';

/**
 * The base class of all errors of requests. Its `outcome` says whether a write may have been done.
 * `docs/reference/errors.md` says what to do for each class.
 */
export abstract class RequestError extends Error {
  abstract readonly outcome: Outcome;

  /** @internal */
  static 'rxraft.brand'(): string {
    return 'RequestError';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

/** This node is not the leader. `leaderId` names the leader, if it is known. */
export class NotLeader extends RequestError {
  override readonly name = 'NotLeader';
  readonly outcome = 'notApplied';

  constructor(readonly leaderId: NodeId | null) {
    super(leaderId === null ? 'there is no known leader' : `the leader is ${leaderId}`);
  }

  /** @internal */
  static override 'rxraft.brand'(): string {
    return 'NotLeader';
  }
}

/** A limit on pending requests, their bytes or the log is reached. Try again later. */
export class Overloaded extends RequestError {
  override readonly name = 'Overloaded';
  readonly outcome = 'notApplied';

  constructor(limit = 'the limits of the log') {
    super(`limit reached: ${limit}`);
  }

  /** @internal */
  static override 'rxraft.brand'(): string {
    return 'Overloaded';
  }
}

/** The state has reached its limit. Commands that make it smaller are still accepted. */
export class StateFull extends RequestError {
  override readonly name = 'StateFull';
  readonly outcome = 'notApplied';

  /** @internal */
  static override 'rxraft.brand'(): string {
    return 'StateFull';
  }
}

/** The command exceeds `limits.maxCommandBytes`, or needs too much heap. */
export class CommandTooLarge extends RequestError {
  override readonly name = 'CommandTooLarge';
  readonly outcome = 'notApplied';

  constructor(
    readonly bytes: number,
    readonly limit: number,
    message = `the command has more than ${limit} bytes, the limit maxCommandBytes. Split it, or ` +
      'raise the limit, and maxFrameBytes of the network to at least four times that',
  ) {
    super(message);
  }

  /** @internal */
  static override 'rxraft.brand'(): string {
    return 'CommandTooLarge';
  }
}

const refusalHints: Partial<Record<Refusal, string>> = {
  notLearner: '. Add each new voter to nonVoters first, and check the spelling of its id',
  notCaughtUp: '. Try again when each new voter runs, and has the log',
  staleConfig:
    '. Build the change on the latest configuration, and remove a learner in a change of its own',
};

/** The Raft operator has refused the request. `reason` says why. */
export class Refused extends RequestError {
  override readonly name = 'Refused';
  readonly outcome = 'notApplied';

  constructor(readonly reason: Exclude<Refusal, 'notLeader' | 'overloaded'>) {
    super(`refused: ${reason}${refusalHints[reason] ?? ''}`);
  }

  /** @internal */
  static override 'rxraft.brand'(): string {
    return 'Refused';
  }
}

/** The command is not in the log and never will be. */
export class NotApplied extends RequestError {
  override readonly name = 'NotApplied';
  readonly outcome = 'notApplied';

  /** @internal */
  static override 'rxraft.brand'(): string {
    return 'NotApplied';
  }
}

/** The lease has expired or was ended, and its keys are deleted. Take a new one. */
export class LeaseEnded extends RequestError {
  override readonly name = 'LeaseEnded';
  readonly outcome = 'notApplied';

  /** @internal */
  static override 'rxraft.brand'(): string {
    return 'LeaseEnded';
  }
}

/** The leadership or the node ended before the command was committed. It may still be applied. */
export class OutcomeUnknown extends RequestError {
  override readonly name = 'OutcomeUnknown';
  readonly outcome = 'unknown';

  /** @internal */
  static override 'rxraft.brand'(): string {
    return 'OutcomeUnknown';
  }
}

/** The reducer threw `cause`. The state is unchanged on all nodes. */
export class CommandFailed extends RequestError {
  override readonly name = 'CommandFailed';
  readonly outcome = 'failed';

  constructor(cause: unknown) {
    super(`the reducer threw: ${errorMessage(cause)}`, { cause });
  }

  /** @internal */
  static override 'rxraft.brand'(): string {
    return 'CommandFailed';
  }
}

/**
 * This node would have another state than the others, although all have the same log: it runs
 * another reducer or `initialState`, or the reducer is not deterministic. The node ends.
 */
export class StateDiffers extends Error {
  override readonly name = 'StateDiffers';

  constructor(
    readonly index: number,
    fault?: string,
  ) {
    super(
      fault === undefined
        ? `the other nodes have another state at log entry ${index}: the reducer is not ` +
            'deterministic, or this node ran another program. To get their state, run ' +
            '"rxraft resync --data FOLDER", and start it again. In a room or a customReplica, ' +
            'give it an empty store instead'
        : `at log entry ${index}, ${fault}. No data is lost: start this node with the reducer ` +
            'and the initialState of that leader. If it has them, the reducer is not deterministic',
    );
  }

  /** @internal */
  static 'rxraft.brand'(): string {
    return 'StateDiffers';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

/**
 * After a restart, the reducer makes something else of the log than it did before: commands have
 * other results or fail, or the state differs. The node ends before it shows or saves that state.
 */
export class ReplayDiffers extends Error {
  override readonly name = 'ReplayDiffers';

  constructor(
    readonly index: number,
    readonly part: 'results' | 'state',
    suspicion?: string,
    remedy = 'Start the program with the old reducer and initialState, or give the new ones the ' +
      'next version, and keep the old ones in previous. If the reducer is not deterministic, or ' +
      'you want the new state, set allowReplayDifferences: true until the next snapshot',
  ) {
    super(
      `the reducer does not repeat the ${part} that it had before the restart, up to log entry ` +
        `${index}${suspicion === undefined ? '' : `: ${suspicion}`}. No data is lost. ${remedy}`,
    );
  }

  /** @internal */
  static 'rxraft.brand'(): string {
    return 'ReplayDiffers';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

/**
 * The log needs a version of the reducer that this program lacks, or whose `migrate` throws. The
 * node ends before it applies anything by another version. Its data is intact: start a program
 * that has the version.
 */
export class ReducerVersionError extends Error {
  override readonly name = 'ReducerVersionError';

  constructor(
    readonly version: number,
    text: string,
    options?: ErrorOptions,
  ) {
    super(text, options);
  }

  /** @internal */
  static 'rxraft.brand'(): string {
    return 'ReducerVersionError';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

/** Other nodes can apply the command that has thrown this, so this node must not skip it. */
export function endsNode(error: unknown): boolean {
  return [ReducerVersionError, StateDiffers, ReplayDiffers].some((type) => error instanceof type);
}

/** The error that a refusal of the core becomes. */
export function refusalError(reason: Refusal, leaderId: NodeId | null): RequestError {
  switch (reason) {
    case 'notLeader':
      return new NotLeader(leaderId);
    case 'overloaded':
      return new Overloaded();
    default:
      return new Refused(reason);
  }
}

/** The message of any thrown value. Never throws. */
export function errorMessage(error: unknown): string {
  try {
    return String(error instanceof Error ? error.message : error);
  } catch {
    return 'unknown error';
  }
}

/** Why a change of the members (§6) or of the leader was not made, or not completed. */
export type ChangeRefusalReason =
  /** Another change is under way. */
  | 'changeInProgress'
  /** A member with this id has another address. */
  | 'idTaken'
  /** Another member has this address. */
  | 'addressTaken'
  /** No node answers at this address. */
  | 'unreachable'
  /** The node at this address has another id or cluster, or is too old or small for the data. */
  | 'wrongNode'
  /** The node is a non-voter, and too far behind to become a voter. */
  | 'notCaughtUp'
  /** There is no such member, and none was removed recently. */
  | 'unknownNode'
  /** The change would leave no voter that may lead. */
  | 'lastVoter'
  /** The node may not lead, or did not take over the leadership in time. */
  | 'notTransferred'
  /** No majority of the new voters answers, so the change could not be completed. */
  | 'noMajority';

/** The code of each reason in the protocol. */
export const changeRefusalCodes = {
  changeInProgress: 1,
  idTaken: 2,
  addressTaken: 3,
  unreachable: 4,
  wrongNode: 5,
  notCaughtUp: 6,
  unknownNode: 7,
  lastVoter: 8,
  noMajority: 9,
  notTransferred: 10,
} as const satisfies Record<ChangeRefusalReason, number>;

export const changeRefusalReasons: ReadonlyMap<unknown, ChangeRefusalReason> = new Map(
  Object.entries(changeRefusalCodes).map(([fault, code]) => [code, fault as ChangeRefusalReason]),
);

/** A change of the members or of the leader was not completed. It is safe to try again. */
export class ChangeRefused extends Error {
  override readonly name = 'ChangeRefused';

  constructor(
    readonly reason: ChangeRefusalReason,
    text: string,
  ) {
    super(text);
  }

  /** @internal */
  static 'rxraft.brand'(): string {
    return 'ChangeRefused';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

/** `silent`: the new voters that do not answer. */
export function noMajority(voters: readonly NodeId[], silent: readonly NodeId[]): ChangeRefused {
  const rule = `a majority of the voters ${voters.join(', ')} must run`;
  const list = [...silent].sort().join(', ');
  return new ChangeRefused('noMajority', `${rule}. No answer from ${list}`);
}

/** The connection is closed. Requests that were sent may have been done. */
export class ConnectionLost extends Error {
  override readonly name = 'ConnectionLost';

  /** `wasSent`: false if the request was certainly not sent, and so not done. */
  constructor(
    readonly address: string,
    cause: string,
    readonly wasSent = true,
  ) {
    super(`${address}: ${cause}`);
  }

  /** @internal */
  static 'rxraft.brand'(): string {
    return 'ConnectionLost';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

/** The warning for arguments that have changed between a call and a subscription. */
export function changedArguments(name: string): string {
  return (
    `an argument of ${name} has changed since the call, and this subscription uses its earlier ` +
    `value. To use the current value, write defer(() => ${name}(…)). To keep the earlier one, ` +
    'pass a copy'
  );
}

/** The warning for the first snapshot that is left out, because its state can't be encoded. */
export function warnOfUnsavedState(error: unknown): void {
  console.warn(
    `rxraft: the state can't be saved in a snapshot (${errorMessage(error)}). The node goes on, ` +
      'but its log grows. Keep only plain data, Maps and Sets in the state, or convert it in save',
  );
}
