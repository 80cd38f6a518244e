/** The remembered answers of one client, in the order in which their commands were applied. */

export interface Answer {
  /** Hash of the command, to detect another command with the same id. */
  readonly digest: number;
  /** The encoded result, or the beginning of the error message. */
  readonly result: Uint8Array | string;
}

export interface NumberedAnswer extends Answer {
  readonly number: number;
}

/**
 * `find` returns at once for a number above all earlier ones, which is the usual case. `toEqual`
 * ignores `#` fields, so tests compare queues by their answers.
 */
export class AnswerQueue {
  /** The items before `#start` are null. */
  #answers: (NumberedAnswer | null)[] = [];
  #start = 0;
  #highestNumber = 0;
  /** `find` builds the index. Removing `lastWhenBuilt` drops the index. */
  #index: { readonly byNumber: Map<number, Answer>; readonly lastWhenBuilt: Answer | null } | null =
    null;

  get first(): NumberedAnswer | null {
    return this.#answers[this.#start] ?? null;
  }

  get last(): NumberedAnswer | null {
    return this.#answers.at(-1) ?? null;
  }

  find(number: number): Answer | undefined {
    if (number > this.#highestNumber || this.first === null) return undefined;
    this.#index ??= { byNumber: this.#answersByNumber(), lastWhenBuilt: this.last };
    const answer = this.#index.byNumber.get(number);
    return answer && { digest: answer.digest, result: answer.result };
  }

  /** The queue must not have this number yet. */
  add(number: number, digest: number, result: Answer['result']): void {
    const answer = { number, digest, result };
    this.#answers.push(answer);
    if (number > this.#highestNumber) this.#highestNumber = number;
    this.#index?.byNumber.set(number, answer);
  }

  removeFirst(): void {
    const { first } = this;
    if (first === null) return;
    this.#answers[this.#start] = null;
    this.#start += 1;
    if (first === this.#index?.lastWhenBuilt) this.#index = null;
    this.#index?.byNumber.delete(first.number);
    // Compact when half of the slots are empty.
    if (2 * this.#start < this.#answers.length) return;
    this.#answers = this.toArray();
    this.#start = 0;
  }

  clone(): AnswerQueue {
    const queue = new AnswerQueue();
    queue.#answers = this.toArray();
    queue.#highestNumber = this.#highestNumber;
    return queue;
  }

  /** Copies only the references, which is much faster than visiting each answer. */
  toArray(): NumberedAnswer[] {
    return this.#answers.slice(this.#start) as NumberedAnswer[];
  }

  [Symbol.iterator](): Iterator<NumberedAnswer> {
    return this.toArray().values();
  }

  #answersByNumber(): Map<number, Answer> {
    const answers = new Map<number, Answer>();
    for (const answer of this) answers.set(answer.number, answer);
    return answers;
  }
}
