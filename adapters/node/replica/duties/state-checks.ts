/**
 * Finds nodes whose state differs from that of the others, although all have applied the same log:
 * the reducer is not deterministic, or a node ran another program.
 *
 * The leader logs a check from time to time. Each node computes the checksum of its state at that
 * index, and compares it with those of the others.
 */
import type { Observable } from 'rxjs';
import {
  delayWhen,
  EMPTY,
  exhaustMap,
  filter,
  ignoreElements,
  map,
  merge,
  reduce,
  switchMap,
  take,
  takeWhile,
  tap,
  timer,
} from 'rxjs';
import { isVoter, uniqueNodes } from '../../../../lib/index.js';
import type { LogIndex } from '../../../../lib/index.js';
import { hasQuorum } from '../../../../lib/internal.js';
import type { Fingerprint } from '../../../codec/internal.js';
import { StateDiffers } from '../../../errors.js';
import { pausableSteps } from '../operators/pausable-steps.js';
import { statusOf } from '../peers.js';
import type { StateChecksum } from '../status.js';
import type { OwnView } from './own-view.js';

/** `first`: the delay after an election. `next`: the interval after that. */
const checkMs = { first: 10_000, next: 3_600_000 };

/** The others may need more time for their checksums, so a node asks until the next is due. */
const compareMs = 5000;
const maxComparisons = checkMs.next / compareMs;

/** Errors with a StateDiffers if this node must end. */
export function compareStates(node: OwnView): Observable<never> {
  const { tracker, log, scheduler, report } = node;
  let begunIndex: LogIndex = 0;
  const compared$ = node.replicated.check$.pipe(
    // A newer check replaces an older one.
    switchMap((index) => {
      begunIndex = index;
      report.onChecksum(null);
      return checksumAt(index, node);
    }),
    tap((own) => report.onChecksum(own)),
    switchMap((own) => (own === null ? EMPTY : compareOften(own, node))),
  );
  const proposed$ = tracker.whileLeader(timer(checkMs.first, checkMs.next, scheduler)).pipe(
    filter(() => tracker.current.appliedIndex > begunIndex),
    exhaustMap(() => log.dispatch({ check: true }).catch(() => undefined)),
  );
  return merge(compared$, proposed$).pipe(ignoreElements());
}

/** Begins with the state as it is now. It yields to a snapshot that someone waits for. */
function checksumAt(
  index: LogIndex,
  { machine, scheduler, isSnapshotAwaited$ }: OwnView,
): Observable<StateChecksum | null> {
  const checksums = machine.checksums();
  const fingerprint = machine.fingerprint() ?? undefined;
  return pausableSteps(after(fingerprint, checksums), isSnapshotAwaited$, scheduler).pipe(
    reduce<number | null, number | null>((_, checksum) => checksum, null),
    map((checksum) =>
      checksum === null
        ? null
        : { index, checksum, ...(fingerprint && { fingerprint: fingerprint.value >>> 0 }) },
    ),
    // The state of a wrong replay must not outvote a right one.
    delayWhen(() => machine.replay.passed$),
  );
}

function compareOften(own: StateChecksum, node: OwnView): Observable<unknown> {
  return timer(0, compareMs, node.scheduler).pipe(
    take(maxComparisons),
    exhaustMap(() => compare(own, node)),
    takeWhile((isDone) => !isDone),
  );
}

/** Resolves with false if too few nodes know their checksum. Rejects with a StateDiffers. */
async function compare(own: StateChecksum, node: OwnView): Promise<boolean> {
  const { index } = own;
  const { machine, connect, tracker } = node;
  const { id: self, config } = tracker.current;
  const checksums = new Map([[self, own]]);
  const ids = uniqueNodes(config).filter((id) => isVoter(config, id));
  const ask = async (id: string): Promise<void> => {
    const state = (await statusOf(id, connect))?.state;
    if (state?.index === index) checksums.set(id, state);
  };
  await Promise.all(ids.filter((id) => id !== self).map(ask));
  const isCommon = (each: StateChecksum): boolean =>
    hasQuorum(config, (id) => isSameState(each, checksums.get(id)));
  if (isCommon(own)) return true;
  if ([...checksums.values()].some(isCommon))
    throw new StateDiffers(index, undefined, node.resyncAdvice);
  if (!ids.every((id) => checksums.has(id))) return false;
  machine.warn(
    `the nodes have different states at log entry ${index}, and no majority has the same: the ` +
      'reducer must give the same result on each node',
  );
  return true;
}

/** Yields null for each slice of the fingerprint, and then the checksums. */
function* after(
  fingerprint: Fingerprint | undefined,
  checksums: Iterable<number | null>,
): Generator<number | null> {
  while (fingerprint?.advance() === true) yield null;
  yield* checksums;
}

function isSameState({ checksum, fingerprint }: StateChecksum, other?: StateChecksum): boolean {
  return (
    checksum === other?.checksum ||
    (fingerprint !== undefined && fingerprint === other?.fingerprint)
  );
}
