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

interface Link extends NumberedAnswer {
  next: Link | null;
}

/**
 * A linked list. `find` returns at once for a number above all earlier ones, which is the usual
 * case. `toEqual` ignores `#` fields, so tests compare queues by their answers.
 */
export class AnswerQueue {
  #first: Link | null = null;
  #last: Link | null = null;
  #highestNumber = 0;
  /** `find` builds the index. Removing `lastWhenBuilt` drops the index. */
  #index: { readonly byNumber: Map<number, Link>; readonly lastWhenBuilt: Link | null } | null =
    null;

  get first(): NumberedAnswer | null {
    return this.#first;
  }

  get last(): NumberedAnswer | null {
    return this.#last;
  }

  find(number: number): Answer | undefined {
    if (number > this.#highestNumber || this.#first === null) return undefined;
    this.#index ??= { byNumber: this.#linksByNumber(), lastWhenBuilt: this.#last };
    const link = this.#index.byNumber.get(number);
    return link && { digest: link.digest, result: link.result };
  }

  /** The queue must not have this number yet. */
  add(number: number, digest: number, result: Answer['result']): void {
    const link: Link = { number, digest, result, next: null };
    if (this.#last === null) this.#first = link;
    else this.#last.next = link;
    this.#last = link;
    if (number > this.#highestNumber) this.#highestNumber = number;
    this.#index?.byNumber.set(number, link);
  }

  removeFirst(): void {
    const link = this.#first;
    if (link === null) return;
    this.#first = link.next;
    if (link === this.#last) this.#last = null;
    // Unlink it: a dead link in the old generation keeps all later links alive.
    link.next = null;
    if (link === this.#index?.lastWhenBuilt) this.#index = null;
    this.#index?.byNumber.delete(link.number);
  }

  /** Unlike the iterator, it does not copy the answers. */
  forEach(visit: (answer: NumberedAnswer) => void): void {
    for (let link = this.#first; link !== null; link = link.next) visit(link);
  }

  *[Symbol.iterator](): Generator<NumberedAnswer> {
    for (let link = this.#first; link !== null; link = link.next) {
      yield { number: link.number, digest: link.digest, result: link.result };
    }
  }

  #linksByNumber(): Map<number, Link> {
    const links = new Map<number, Link>();
    for (let link = this.#first; link !== null; link = link.next) links.set(link.number, link);
    return links;
  }
}
