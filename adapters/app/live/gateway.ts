/** The way of all sessions of a node to the leader. */
import type { SchedulerLike } from 'rxjs';
import { defer, Subject, takeUntil, timeout } from 'rxjs';
import { inBackground } from '../../clock/diagram-end.js';
import { promiseOf } from '../../clock/virtual-time.js';
import { errorMessage, Overloaded } from '../../errors.js';
import { revisionAt } from '../../key-value/transactions/transaction.js';
import type { NodeAnswer } from '../../replica/protocol.js';
import type { ReplicaNode } from '../../replica/replica-node.js';
import { ownProgram } from '../../rpc/admission.js';
import type { Failure } from '../../rpc/protocol.js';
import type { AppState } from '../data/app-state.js';
import { AppError, codes } from '../errors.js';
import type { CommandFrame } from '../frames.js';
import { Lanes } from '../frames.js';
import type { CallOutcome } from '../leader/calls.js';
import { decodeOutcome, encodeCall, errorFields } from '../leader/calls.js';
import { invalidInput } from '../schema.js';
import type { Caller } from '../users.js';
import { plainValues } from '../users.js';

/** Pages outlast an election of this length on their node. */
export const stallMs = 2000;
const retryMs = 100;

export class Gateway<S> {
  readonly scheduler: SchedulerLike;
  /** Emits when this node could not confirm that it is up to date. */
  readonly stalled$ = new Subject<void>();
  private readonly lanes = new Lanes();
  private readonly waiting = new Set<() => void>();
  private isConfirming = false;

  constructor(
    readonly node: ReplicaNode<S>,
    private readonly state: AppState,
  ) {
    this.scheduler = inBackground(node.scheduler);
  }

  get revision(): number {
    return revisionAt(this.node.appliedIndex);
  }

  /** Calls back when this node has all that is committed now. Returns a function that cancels. */
  confirm(onConfirmed: () => void): () => void {
    this.waiting.add(onConfirmed);
    this.confirmAfter(0);
    return () => void this.waiting.delete(onConfirmed);
  }

  /** Throws an AppError. */
  call(caller: Caller, frame: CommandFrame, onOutcome: (outcome: CallOutcome) => void): void {
    const { node, lanes } = this;
    const input = encodeInput(frame.input);
    const client = caller.isTrusted ? ownProgram : `user ${caller.id}`;
    const refusal = node.admission.validate(input) ?? node.admission.take(client, input.length);
    if (refusal !== null) throw new AppError(codes.limit, `limit reached: ${refusal}`);
    const lane = frame.requestId === undefined ? lanes.take() : null;
    const { requestId = '', sequence = 0 } = lane ?? frame;
    const { encodedUser: user, isTrusted } = caller;
    const owner = lane === null ? caller.id : '';
    const command = encodeCall({
      name: frame.name,
      input,
      user,
      isTrusted,
      owner,
      requestId,
      sequence,
    });
    const request = { type: 'dispatch', requestId: null, command } as const;
    const measure = node.options.onRequest?.(request);
    node.requests.answer(request, false, (answer) => {
      measure?.(answer);
      node.admission.release(client, input.length);
      if (lane !== null) lanes.release(lane);
      onOutcome(
        answer.type === 'result' ? decodeOutcome(answer.result) : this.failed(answer, caller),
      );
    });
  }

  private failed(answer: NodeAnswer | Failure, { isTrusted }: Caller): CallOutcome {
    const isRefused = answer.type === 'refused';
    const code = isRefused && answer.reason === 'tooLarge' ? codes.limit : codes.unavailable;
    const { id } = this.node.options;
    // A leader that migrates a table makes the forwarding wait, as if there were none.
    const isHeldUp = isRefused && answer.reason === 'noLeader' && this.node.hasLeader;
    const obstacles = isHeldUp ? this.state.obstacles() : [];
    const cause =
      obstacles.length > 0 ? `${id} ${obstacles.join('; ')}` : 'text' in answer && answer.text;
    // The details name nodes and their addresses.
    const text = (isTrusted && cause) || "the server can't take this command now";
    return {
      fields: errorFields(new AppError(code, text, isRefused ? 'notApplied' : 'unknown')),
      revision: 0,
    };
  }

  /** One read confirms all that waited at its start. */
  private confirmAfter(delayMs: number): void {
    const { node, scheduler, waiting } = this;
    if (this.isConfirming || waiting.size === 0 || node.tracker.phase !== 'open') return;
    this.isConfirming = true;
    const next = (afterMs: number): void => {
      this.isConfirming = false;
      this.confirmAfter(afterMs);
    };
    scheduler.schedule(() => {
      const asked = [...waiting];
      defer(() => promiseOf<null>((receiver) => node.client.confirm(receiver), node.scheduler))
        .pipe(timeout({ first: stallMs, scheduler }), takeUntil(node.stop$))
        .subscribe({
          next: () => {
            for (const each of asked) if (waiting.delete(each)) each();
            next(0);
          },
          error: (error: unknown) => {
            // Pages that reconnect would add to the load.
            if (!(error instanceof Overloaded)) this.stalled$.next();
            next(retryMs);
          },
        });
    }, delayMs);
  }
}

/** Throws an AppError. */
export function encodeInput(input: unknown): Uint8Array {
  try {
    return plainValues.encode(input);
  } catch (error) {
    throw invalidInput(errorMessage(error));
  }
}
