/**
 * A requested snapshot resolves when it is on disk, and has all entries that were applied before.
 */
import { NEVER, Observable, Subject } from 'rxjs';
import { beforeEach, expect, it } from 'vitest';
import type { ClockInput, StorageInput } from '../../../lib/input.js';
import { emptyEntries, loop, origin, raft } from '../../../lib/index.js';
import { OutcomeUnknown, stateMachine } from '../../../adapters/state-machine/state-machine.js';
import type { Store } from '../../../adapters/storage/store.js';
import { Snapshots } from '../../../adapters/node/replica/state/snapshots.js';

type Batch = readonly number[];

const sums = () =>
  stateMachine({
    reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
    initialState: 0,
  });

/** A disk that confirms writes at once, or by hand while it is held. */
class Disk {
  isHeld = false;
  sequence = 0;
  snapshots = 0;
  readonly answer$ = new Subject<number>();

  readonly storage: Store<Batch, number>['storage'] = (action$) =>
    new Observable<StorageInput>((subscriber) => {
      subscriber.add(
        this.answer$.subscribe((sequence) => subscriber.next({ type: 'persisted', sequence })),
      );
      subscriber.add(
        action$.subscribe(({ sequence, snapshot }) => {
          this.sequence = sequence;
          if (snapshot !== null) this.snapshots += 1;
          if (!this.isHeld) subscriber.next({ type: 'persisted', sequence });
        }),
      );
    });
}

let disk: Disk;
let sum: ReturnType<typeof sums>;
let snapshots: Snapshots<Batch, number>;
let crash: () => void;

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

beforeEach(() => {
  disk = new Disk();
  sum = sums();
  const recovered = {
    generation: 1,
    currentTerm: 0,
    votedFor: null,
    snapshot: null,
    entries: emptyEntries(origin),
  };
  const store = { recovered, storage: disk.storage };
  snapshots = new Snapshots({ stateMachine: sum, store });
  const clock$ = new Subject<ClockInput>();
  const node = loop(raft<Batch, number>({ ...recovered, id: 'a', initialVoters: ['a'] }), {
    clock: () => clock$,
    storage: snapshots.storage,
    network: () => NEVER,
    stateMachine: sum.adapter,
  }).subscribe();
  crash = () => node.unsubscribe();
  clock$.next({ type: 'timedOut' });
});

it('resolves when it is on disk, and at once if nothing has changed', async () => {
  await sum.dispatch(1);
  disk.isHeld = true;
  const index = sum.appliedIndex;
  const answers: number[] = [];
  const both = [1, 2].map(() => snapshots.take().then((each) => answers.push(each)));
  await turn();
  expect([answers, disk.snapshots]).toEqual([[], 1]);
  disk.answer$.next(disk.sequence);
  await Promise.all(both);
  expect([answers, disk.snapshots]).toEqual([[index, index], 1]);
});

it('waits for a second snapshot if one is being written', async () => {
  await sum.dispatch(1);
  disk.isHeld = true;
  const added = sum.dispatch(2);
  const entry = disk.sequence;
  const older = sum.takeSnapshot();
  disk.answer$.next(entry);
  await added;
  const wanted = sum.appliedIndex;
  expect(wanted).toBeGreaterThan(older);
  let taken = 0;
  const taking = snapshots.take().then((index) => (taken = index));
  await turn();
  expect([taken, disk.snapshots]).toEqual([0, 1]);
  disk.answer$.next(disk.sequence);
  await turn();
  expect([taken, disk.snapshots]).toEqual([0, 2]);
  disk.answer$.next(disk.sequence);
  await taking;
  expect(taken).toBe(wanted);
});

it('is awaited until the last request has ended, however the others end', async () => {
  let isAwaited: boolean | undefined;
  snapshots.isAwaited$.subscribe((value) => (isAwaited = value));
  await sum.dispatch(1);
  expect(isAwaited).toBe(false);
  disk.isHeld = true;
  const [failed, taken] = [snapshots.take(), snapshots.take()];
  await turn();
  snapshots.onFailed('the disk is full');
  await expect(failed).rejects.toThrow('the disk is full');
  expect(isAwaited).toBe(true);
  disk.answer$.next(disk.sequence);
  await taken;
  expect(isAwaited).toBe(false);
});

it('has an unknown outcome if the node ends before', async () => {
  await sum.dispatch(1);
  disk.isHeld = true;
  const taking = snapshots.take();
  await turn();
  crash();
  await expect(taking).rejects.toThrow(OutcomeUnknown);
  await expect(snapshots.take()).rejects.toThrow(OutcomeUnknown);
});

it('rejects when the snapshot can not be written, and serves the next request', async () => {
  await sum.dispatch(1);
  disk.isHeld = true;
  const failed = snapshots.take();
  await turn();
  snapshots.onFailed('the disk is full');
  await expect(failed).rejects.toThrow('the disk is full');
  disk.isHeld = false;
  disk.answer$.next(disk.sequence);
  expect(await snapshots.take()).toBeGreaterThan(0);
});
