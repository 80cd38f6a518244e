/** Runs the batch of a client on the leader: its first calls, in order, as one job. */
import type { SchedulerLike } from 'rxjs';
import type { Receiver } from '../../../../clock/internal.js';
import { textCodec } from '../../../../codec/index.js';
import { Overloaded } from '../../../../errors.js';
import type { Answer } from '../../wire/answer.js';
import { failure } from '../../wire/answer.js';
import { ownKeys } from '../../data/layout.js';
import { strictJson } from '../../wire/json.js';
import { procedureOf } from '../../model/procedures.js';
import { AppError, codes, isUnavailable, publicError } from '../../wire/errors.js';
import { cancelCall } from '../../wire/frames.js';
import type { Failure } from '../../run/error-context.js';
import type { Runtime } from '../../run/runtime.js';
import { isFault } from '../../run/runtime.js';
import { commandTimes } from '../../wire/time-limits.js';
import { digestOfFields, plainValues, reachable } from '../../model/users.js';
import type { Work } from '../supervision/attempts.js';
import type { Batch, Call } from './calls.js';
import { decodeBatch, disconnectCall, encodeOutcomes, isOfProgram } from './calls.js';
import type { TransactionPipeline } from '../pipeline.js';
import { runCommand } from './context.js';
import type { Draft } from '../draft.js';
import { isOutdated } from './expiry.js';
import type { PresenceInput } from '../holders.js';
import { presenceCall, runPresence } from '../holders.js';
import type { Outcome } from './outcomes.js';
import { hasOutcome, runOnce } from './outcomes.js';

const maxResultLength = 64 << 10;
const maxAnswersLength = 256 << 10;

const maxProven = 10_000;

const overloaded = new Overloaded('the time in the queue of the leader');

const done: Answer = { type: 'result', json: undefined };

/** A call that only the node itself sends, beside the commands of the app. Returns its result. */
export type ServerCall = (draft: Draft, input: unknown) => unknown;

interface Command extends Work {
  readonly call: Call;
}

interface Ran {
  readonly outcomes: Outcome[];
  /** They are reported after the commit, because the batch may run again. */
  readonly faults: Failure[];
}

/** A batch in the queue of the leader. */
interface Queued {
  readonly since: number;
  readonly callsBefore: number;
  turns: number;
  hasBegun: boolean;
}

export class Commands {
  private callsBegun = 0;
  private failoverAt: number | null = null;
  /** The users and names of the unmarked calls that have run since then. */
  private readonly proven = new Set<string>();

  constructor(
    private readonly runtime: Runtime,
    private readonly pipeline: TransactionPipeline,
    private readonly scheduler: SchedulerLike,
    private readonly serverCalls: ReadonlyMap<string, ServerCall>,
  ) {}

  onElected(term: number): void {
    if (term > 1) this.failoverAt = this.scheduler.now();
    this.proven.clear();
  }

  /** Throws a DecodeError. */
  answer(bytes: Uint8Array, receiver: Receiver<Uint8Array>): void {
    const { state, report } = this.runtime;
    const batch = decodeBatch(bytes);
    const resolve = ({ outcomes, faults }: Ran): void => {
      const all = outcomes.map(({ answer, isStored }) => ({
        answer,
        revision: isStored ? state.store.revision : 0,
      }));
      for (const fault of faults) report(...fault);
      receiver.resolve(encodeOutcomes(all));
    };
    const reject = (error: unknown): void => {
      if (!isUnavailable(error)) return receiver.reject(error);
      receiver.resolve(encodeOutcomes([{ answer: this.heldAnswer(batch, error), revision: 0 }]));
    };
    const since = this.scheduler.now();
    const queued = { since, callsBefore: this.callsBegun, turns: 0, hasBegun: false };
    this.pipeline.run((draft) => this.runBatch(draft, batch, queued), { resolve, reject });
  }

  /**
   * A batch that has waited long behind other commands goes back to its node, which sends the calls
   * again that are still wanted. Its second turn is exempt, so that no announcement is in vain.
   */
  private mustReturn({ since, callsBefore, turns, hasBegun }: Queued): boolean {
    if (hasBegun || turns === 2 || callsBefore === this.callsBegun) return false;
    return this.scheduler.now() - since > commandTimes.leaderQueueMs;
  }

  private heldAnswer({ isTrusted }: Batch, error: AppError): Answer {
    const obstacles = isTrusted ? this.runtime.state.obstacles().join('; ') : '';
    return failure(obstacles ? new AppError(error.code, `the leader ${obstacles}`) : error);
  }

  /** Throws if the first call has to be sent again. */
  private runBatch(draft: Draft, batch: Batch, queued: Queued): Ran {
    queued.turns += 1;
    if (this.mustReturn(queued)) throw overloaded;
    if (batch.seen && isOutdated(draft, batch.seen)) {
      throw new AppError(codes.unavailable, 'the command was under way for too long');
    }
    const commands = batch.calls.map((call): Command => {
      const { name, owner, requestId, sequence } = call;
      const isRepeated =
        (call.isRepeated ?? this.mayBeRepeated(call)) &&
        (procedureOf(this.runtime.app, name.replace(presenceCall, '')) !== undefined ||
          (this.serverCalls.has(name) && isOfProgram(batch) && call.isRepeated === true)) &&
        !hasOutcome(draft, call);
      return {
        id: `${owner}\n${requestId}\n${sequence}`,
        name: `command ${name}`,
        procedure: name.replace(presenceCall, ''),
        isRepeated,
        call,
      };
    });
    const fields = batch.calls.some(({ owner }) => owner !== '')
      ? digestOfFields(this.runtime.app, plainValues.decode(batch.user))
      : undefined;
    const ran: Ran = { outcomes: [], faults: [] };
    let length = 0;
    let held: Outcome | undefined;
    for (const command of this.pipeline.admit(draft, commands)) {
      queued.hasBegun = true;
      this.callsBegun += 1;
      try {
        const run = (): Answer => this.runOne(draft, batch, command, ran);
        const outcome = runOnce(draft, this.runtime.limits, command.call, fields, run);
        ran.outcomes.push(outcome);
        length += lengthOf(outcome.answer);
        // If an answer that is not stored gets lost, its call runs again, but not after the next.
        if (!outcome.isStored || length > maxAnswersLength) break;
      } catch (error) {
        const mayPass = isOfProgram(batch) && commands.length > 1;
        if (!isUnavailable(error) || (ran.outcomes.length === 0 && !mayPass)) throw error;
        if (!mayPass) break;
        ran.outcomes.push((held ??= { answer: this.heldAnswer(batch, error), isStored: false }));
      }
    }
    return ran;
  }

  /**
   * Some clients do not mark their repetitions. Each of their calls counts as one for a while after
   * a failover, and until that user has run that command on the new leader.
   */
  private mayBeRepeated({ owner, name }: Call): boolean {
    const { failoverAt, proven, scheduler } = this;
    if (failoverAt === null) return false;
    return (
      scheduler.now() - failoverAt < commandTimes.repetitionMs || !proven.has(`${owner}\n${name}`)
    );
  }

  private prove({ owner, name }: Call): void {
    const [oldest] = this.proven.add(`${owner}\n${name}`);
    if (this.proven.size > maxProven) this.proven.delete(oldest as string);
  }

  /** Throws if a migration holds it up. */
  private runOne(draft: Draft, batch: Batch, work: Command, { faults }: Ran): Answer {
    const { app, limits } = this.runtime;
    const { isTrusted } = batch;
    const { name } = work.call;
    if (name === cancelCall) return done;
    let user: unknown;
    try {
      user = plainValues.decode(batch.user);
      const input = plainValues.decode(work.call.input);
      if (name === disconnectCall && isTrusted) {
        draft.put(ownKeys.disconnect, textCodec.encode(input as string));
        return done;
      }
      if (name.startsWith(presenceCall) && isTrusted) {
        const write = (): void => runPresence(app, draft, name, user, input as PresenceInput);
        this.pipeline.attempt(work, () => draft.run('a presence', limits.recordsRead, write));
        return done;
      }
      const serverCall = isOfProgram(batch) && this.serverCalls.get(name);
      if (serverCall) return this.pipeline.attempt(work, () => resultOf(serverCall(draft, input)));
      const command = reachable(app, 'command', name, { user, isTrusted });
      if (work.call.isRepeated === null) this.prove(work.call);
      const run = (): Answer => resultOf(runCommand(app, draft, command, { user, input }));
      return this.pipeline.attempt(work, () => draft.run('a command', limits.recordsRead, run));
    } catch (error) {
      if (isUnavailable(error)) throw error;
      const kind = name.startsWith(presenceCall) ? 'presence' : 'command';
      const failed = { kind, name: work.procedure || undefined, user } as const;
      if (isFault(error)) faults.push([error, work.name, failed]);
      return failure(publicError(error));
    }
  }
}

function resultOf(value: unknown): Answer {
  const json = strictJson(value, 'the result');
  if ((json?.length ?? 0) <= maxResultLength) return { type: 'result', json };
  const rule = `the result of a command has at most ${maxResultLength} characters`;
  throw new AppError(codes.limit, `${rule}: use a query`);
}

function lengthOf(answer: Answer): number {
  return (answer.type === 'error' ? JSON.stringify(answer.error) : answer.json)?.length ?? 0;
}
