/**
 * The leader's part when the core reports a voter whose store is empty or a copy. The core feeds
 * that node once its demotion is committed, and `promoteNonVoters` then returns its vote.
 */
import type { Observable, ObservableInput } from 'rxjs';
import {
  catchError,
  defer,
  EMPTY,
  exhaustMap,
  filter,
  forkJoin,
  ignoreElements,
  map,
  mergeWith,
  of,
  switchMap,
  tap,
} from 'rxjs';
import { ofType, toDemoted, uniqueNodes } from '../../../../lib/index.js';
import { neverPriority } from '../../../../lib/internal.js';
import type { NodeId } from '../../../../lib/index.js';
import { incarnationIn, incarnationItems, incarnationNote } from '../start/incarnations.js';
import { onEach } from './duty.js';
import type { MembershipChanger } from './membership.js';
import type { OwnView } from './own-view.js';

/**
 * A second process with the id of a running voter must not take its place. So the leader waits this
 * long for an answer with data.
 */
const graceMs = 300;

/**
 * `logsIncarnation`: the leader first notes that the id has a new store: see `replaced-stores.ts`.
 * A node with a port asks for that note by itself.
 */
export function demoteEmptiedVoters(
  node: OwnView,
  membership: Pick<MembershipChanger, 'changeAutomatically'>,
  logsIncarnation: boolean,
): Observable<never> {
  const { tracker, log, replicated, machine } = node;
  const noteIncarnation = (id: NodeId): ObservableInput<unknown> => {
    if (!logsIncarnation) return of(null);
    const next = incarnationIn(replicated.notes, incarnationNote(id)) + 1;
    const members = uniqueNodes(tracker.current.config);
    const items = incarnationItems(replicated.notes, members, id, next);
    return forkJoin(items.map((item) => log.dispatch(item)));
  };
  const votes = (id: NodeId): boolean => tracker.current.config.voters.includes(id);
  // The read needs a majority with data. Without one, the old store may still be needed.
  const demote = (id: NodeId): Observable<unknown> =>
    defer(() => log.read()).pipe(
      filter(() => votes(id)),
      switchMap(() => noteIncarnation(id)),
      switchMap(() =>
        membership.changeAutomatically((config) => (votes(id) ? toDemoted(config, id) : null)),
      ),
      tap(() => machine.warn(`${id} has an empty or copied store: it votes when it has the data`)),
      // The next answer of that node starts another try.
      catchError(() => EMPTY),
    );
  return tracker.whileLeader(
    defer(() => emptiedNodes(node)).pipe(filter(votes), exhaustMap(demote), ignoreElements()),
  );
}

/** Emits the sender of each answer without data, once it has sent no other for `graceMs`. */
function emptiedNodes({ action$, input$, scheduler }: OwnView): Observable<NodeId> {
  const sinceMs = new Map<NodeId, number>();
  const resets$ = onEach(input$, (input) => {
    if (sinceMs.size === 0 || input.type !== 'received') return;
    const { message } = input;
    if (message.type !== 'appendEntriesReply') return;
    if (!message.refused || message.priority !== neverPriority) sinceMs.delete(message.from);
  });
  return action$.pipe(
    ofType('dropped'),
    map(({ reason, from }) => (reason === 'emptied' ? from : null)),
    filter((id) => id !== null),
    filter((id) => {
      const firstMs = sinceMs.get(id) ?? scheduler.now();
      sinceMs.set(id, firstMs);
      return scheduler.now() - firstMs >= graceMs;
    }),
    mergeWith(resets$),
  );
}
