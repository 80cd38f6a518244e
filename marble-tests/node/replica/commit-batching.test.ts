/**
 * Delays messages that only announce a commit index, so that the next call can include it.
 *
 * Actions: e is a call with an uncommitted entry. n, N and M are calls with only a new commit
 * index, each newer than the last. s is such a call for b only. S is a call with an entry for c
 * only. a probes the log of b. h is a call with nothing new. E has an entry and the commit index of
 * N. w is a write, R a change of the role. Inputs: p a proposal, t timedOut, q readRequested.
 */
import type { Observable } from 'rxjs';
import { filter, ignoreElements, merge, NEVER, Subject, VirtualTimeScheduler } from 'rxjs';
import { describe, expect, it } from 'vitest';
import * as batching from '../../../adapters/node/replica/operators/commit-batching.js';
import { raft } from '../../../lib/raft.js';
import {
  at,
  broadcast,
  call,
  commandsAfter,
  showing,
  persist,
  persisted,
  preVoted,
  proposed,
  readRequested,
  received,
  reply,
  restarted,
  roleChanged,
  send,
  timedOut,
  vote,
} from '../../lib/alphabet.js';
import type { TestInput, TestAction } from '../../lib/alphabet.js';
import { marbles } from '../../marbles.js';

const to = ['b', 'c'];
const update = (commit: number): TestAction =>
  broadcast(to, call('a', 2, { prev: at(2, commit), commit }));
const entries = commandsAfter(at(2, 4), ['x']);

const actions: Record<string, TestAction> = {
  e: broadcast(to, call('a', 2, { entries, commit: 1 })),
  n: update(2),
  N: update(3),
  M: update(4),
  h: broadcast(to, call('a', 2, { prev: at(2, 4), commit: 1 })),
  s: send('b', call('a', 2, { prev: at(2, 2), commit: 2 })),
  S: send('c', call('a', 2, { entries, commit: 3 })),
  a: send('b', call('a', 2, { prev: at(2, 1), commit: 2 })),
  E: broadcast(to, call('a', 2, { entries, commit: 3 })),
  w: persist(1, {}),
  R: roleChanged('follower', 3, null),
};
const inputs: Record<string, TestInput> = { t: timedOut, q: readRequested(1) };

/** A core that emits the drawn actions for any inputs. */
const fakeCore =
  (action$: Observable<TestAction>) =>
  (input$: Observable<TestInput>): Observable<TestAction> =>
    merge(action$, input$.pipe(ignoreElements()));

describe('batchCommitNotifications with a delay of three frames', () => {
  it.each([
    ['does not delay other actions', 'ewhR--|', 'ewhR--|'],
    ['sends a commit update after the delay if no call follows', '-n------|', '----n---|'],
    ['delays an update for one peer, too', '-s------|', '----s---|'],
    ['drops an update that a later call includes', '-n-E----|', '---E----|'],
    ['sends the update first if the call is for other peers', '-s-S----|', '---(sS)-|'],
    ['does not delay a probe', '-a------|', '-a------|'],
    ['keeps the update if the next action is not a call', '-nw-----|', '--w-n---|'],
    ['replaces an older update by a newer one', '-nN-------|', '-------N--|'],
    ['restarts its timer for a newer update', '-nEM------|', '--E----M--|'],
    ['starts the timer again for the next update', '-n-E-M----|', '---E----M-|'],
    ['sends the update when the leader steps down', '-n(MR)----|', '--(MR)----|'],
    ['sends the update when the node ends', '-n-(N|)', '---(N|)'],
  ])('%s', (_, drawn, expected) => {
    marbles((m) => {
      const late = batching.batchCommitNotifications(
        fakeCore(m.cold(drawn, actions)),
        m.scheduler,
        3,
      );
      m.expect(m.cold<TestInput>('|').pipe(late)).toBeObservable(expected, actions);
    })();
  });

  it.each([
    ['a heartbeat', '-t-------'],
    ['a read', '-q-------'],
  ])('does not delay the answer to %s, but later updates', (_, asked) => {
    marbles((m) => {
      const drawn = '        --n-N----';
      const expected = '    --n----N-';
      const late = batching.batchCommitNotifications(
        fakeCore(m.cold(drawn, actions)),
        m.scheduler,
        3,
      );
      m.expect(m.hot(asked, inputs).pipe(late)).toBeObservable(expected, actions);
    })();
  });

  it(
    'forwards an error, and sends nothing after it',
    marbles((m) => {
      const late = batching.batchCommitNotifications(
        fakeCore(m.cold('-n#', actions)),
        m.scheduler,
        3,
      );
      m.expect(m.cold<TestInput>('------|').pipe(late)).toBeObservable('--#', actions);
    }),
  );

  it('has at most one timer, and none after unsubscribing', () => {
    const virtual = new VirtualTimeScheduler();
    const drawn$ = new Subject<TestAction>();
    const late = batching.batchCommitNotifications(fakeCore(drawn$), virtual, 3);
    const received: TestAction[] = [];
    const run = late(NEVER).subscribe((action) => received.push(action));
    drawn$.next(update(2));
    drawn$.next(update(3));
    expect(virtual.actions).toHaveLength(1);
    run.unsubscribe();
    expect(virtual.actions).toEqual([]);
    expect(received).toEqual([]);
  });
});

describe('a leader with batched commit updates', () => {
  it(
    'sends the commit index with the next entries, or after the delay (§5.3)',
    marbles((m) => {
      const input$ = m.hot('-tgpvq-b-xrB---------', {
        t: timedOut,
        g: preVoted,
        p: persisted(1),
        v: received(vote('b', 2)),
        q: persisted(2),
        b: received(reply('b', 2, { round: 1, last: at(2, 2) })),
        x: proposed(1, 'x'),
        r: persisted(3),
        B: received(reply('b', 2, { round: 3, last: at(2, 3) })),
      });
      const expected = '    ----h----x-------n---';
      const core = batching.batchCommitNotifications(raft(restarted([1])), m.scheduler, 5);
      const calls$ = core(input$).pipe(
        showing('broadcastMessage'),
        filter((action) => 'message' in action && action.message.type === 'appendEntriesCall'),
      );
      const x = { round: 3, commit: 2, entries: commandsAfter(at(2, 2), ['x']) };
      m.expect(calls$).toBeObservable(expected, {
        h: broadcast(to, call('a', 2, { prev: at(1, 1), terms: [2] })),
        x: broadcast(to, call('a', 2, x)),
        n: broadcast(to, call('a', 2, { round: 4, prev: at(2, 3), commit: 3 })),
      });
    }),
  );
});
