/**
 * Records the terms whose leaders ended in good order, or began a hold. The work that was under way
 * then has crashed no process, so its attempt does not count.
 */
import type { Observable } from 'rxjs';
import { catchError, defer, EMPTY, ignoreElements, merge, takeUntil, timer } from 'rxjs';
import type { NodeView } from '../../../../node/replica/internal.js';
import { onEach } from '../../../../node/replica/internal.js';
import { decodeRecord } from '../../data/app-state.js';
import { ownKeys } from '../../data/layout.js';
import type { Reader } from '../../data/reader.js';
import { nodeTimes } from '../../wire/time-limits.js';
import { plainValues } from '../../model/users.js';
import type { Draft } from '../draft.js';
import type { Commit } from '../leader.js';
import { untilLogged } from '../leader.js';

/** A task may wait for its timeout through several deploys. */
const maxTerms = 64;

export function hasEndedInOrder(reader: Reader, term: number | undefined): boolean {
  return term !== undefined && orderlyTerms(reader).includes(term);
}

/** A leader that hands over takes no more writes, so its successor records its term. */
export function recordHandOvers(node: NodeView, commit$: Commit): Observable<never> {
  const { input$, tracker, scheduler } = node;
  let handedOver: number | undefined;
  const record$ = defer(() => (handedOver ? recordEnd(commit$, handedOver) : EMPTY));
  return merge(
    onEach(input$, (input) => {
      if (input.type !== 'received' || input.message.type !== 'timeoutNow') return;
      handedOver = input.message.term;
    }),
    onEach(tracker.whileLeader(record$.pipe(untilLogged(scheduler))), () => {
      handedOver = undefined;
    }),
  );
}

/** The only voter has no successor, so it records its own term. Completes when it may stop. */
export function recordStop({ tracker, scheduler }: NodeView, commit$: Commit): Observable<never> {
  const { role, config, term } = tracker.current;
  if (role !== 'leader' || config.voters.length > 1) return EMPTY;
  return recordEnd(commit$, term).pipe(
    ignoreElements(),
    catchError(() => EMPTY),
    takeUntil(timer(nodeTimes.stopMs, scheduler)),
  );
}

export function excuseTerm(draft: Draft, term: number): void {
  const terms = [...new Set([term, ...orderlyTerms(draft)])].slice(0, maxTerms);
  draft.put(ownKeys.orderlyEnds, plainValues.encode(terms));
}

function recordEnd(commit$: Commit, term: number): Observable<void> {
  return commit$((draft) => excuseTerm(draft, term));
}

function orderlyTerms(reader: Reader): readonly number[] {
  return (decodeRecord(reader.get(ownKeys.orderlyEnds)) as number[] | undefined) ?? [];
}
