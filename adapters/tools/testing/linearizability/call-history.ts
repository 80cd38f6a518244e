/** Records what clients ask of an asynchronous service, to find out whether it is linearizable. */
import { isInstance } from '../../../../lib/internal.js';
import { errorMessage } from '../../../errors.js';
import { checkHistory, describeFailure } from './checker.js';
import type { Operation } from './history.js';

/** What a client asks for: see `Operation`. */
export type Call = Pick<Operation, 'client' | 'op' | 'key' | 'value' | 'expected'>;

/** `true` or nothing: done. `false`: refused without an effect. `get` answers with the value. */
export type CallAnswer = boolean | string | null | undefined;

/** Throw it for a call that had no effect and never will. Other errors leave the outcome open. */
export class NotDone extends Error {
  override readonly name = 'NotDone';

  /** @internal */
  static 'rxraft.brand'(): string {
    return 'NotDone';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

/**
 * A history of calls on keys, from one or many clients:
 *
 *     const history = new CallHistory();
 *     const put = { client: 'a', op: 'put', key: 'x', value: '1' } as const;
 *     await history.call(put, () => store.set('x', '1'));
 *     await history.call({ client: 'b', op: 'get', key: 'x' }, () => store.get('x'));
 *     history.check();
 *
 * A lock is a key, too: to take it is a `cas` from null to the client, to free it a `delete`.
 */
export class CallHistory {
  readonly operations: Operation[] = [];

  /** `now`: a monotonic clock in milliseconds. Default `performance.now`. */
  constructor(private readonly now = () => performance.now()) {}

  /** Calls the service and records the call. Resolves with the answer, or null after an error. */
  async call<Answer extends CallAnswer>(
    asked: Call,
    service: () => Promise<Answer>,
  ): Promise<Answer | null> {
    const call = this.now();
    try {
      const answer = await service();
      const isRefused = answer === false;
      const result = asked.op === 'get' ? { result: valueOf(answer) } : {};
      const outcome = isRefused ? 'fail' : 'ok';
      this.operations.push({ ...asked, call, return: this.now(), outcome, ...result });
      return answer;
    } catch (error) {
      const isCertain = error instanceof NotDone;
      const outcome = isCertain ? 'fail' : 'unknown';
      this.operations.push({ ...asked, call, return: isCertain ? this.now() : null, outcome });
      return null;
    }
  }

  /**
   * Throws an Error with the fewest calls that contradict each other, unless there is an order in
   * which each took effect between its beginning and its end. Missing keys are null at first.
   */
  check(): void {
    const { failures } = checkHistory(this.operations);
    if (failures.length > 0) throw new Error(failures.map(describeFailure).join('\n'));
  }
}

function valueOf(answer: CallAnswer): string | null {
  if (typeof answer === 'string' || answer === null) return answer;
  throw new TypeError(`a get must answer with a text or null: ${errorMessage(answer)}`);
}
