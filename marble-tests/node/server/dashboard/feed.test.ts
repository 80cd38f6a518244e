/**
 * The frames of a node for the dashboard, as diagrams. Every second frame of events has a status.
 */
import { map, mergeMap } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { DashboardFeed } from '../../../../adapters/node/server/dashboard/feed.js';
import type {
  DashboardFrame,
  StatusFrame,
} from '../../../../adapters/node/server/dashboard/protocol.js';
import type { NodeStatus } from '../../../../adapters/node/replica/protocol.js';
import type { Action } from '../../../../lib/action.js';
import { clusterOf } from '../../../../lib/cluster-config.js';
import type { LogEntry } from '../../../../lib/entries.js';
import { entriesOf } from '../../../../lib/entries.js';
import type { Message } from '../../../../lib/message.js';
import type { LogPosition } from '../../../../lib/position.js';
import { ofType } from '../../../../lib/selectors.js';
import { marbles } from '../../../marbles.js';

type Bytes = Uint8Array;

const status = (): NodeStatus => ({
  id: 'a',
  cluster: 'x',
  address: 'h:1',
  pid: 7,
  role: 'leader',
  term: 2,
  leader: 'a',
  commit: 1,
  applied: 1,
  voters: [],
  nonVoters: [],
  keys: 0,
  members: { a: 'h:1', b: 'h:2', c: 'h:3' },
});

function feedOf(periodMs = 3): DashboardFeed {
  const known = { config: clusterOf(['a']), snapshotFault: null, log: null, peers: [] };
  return new DashboardFeed({
    report: () => ({ ...known, status: status() }),
    periodMs,
    now: () => 0,
  });
}

const command = (size: number): LogEntry<Bytes> => ({
  type: 'command',
  command: new Uint8Array(size),
});

function entries(prev: LogPosition, ...list: LogEntry<Bytes>[]) {
  return entriesOf(prev, list);
}

const call = (round: number, count = 0): Message<Bytes> => ({
  type: 'appendEntriesCall',
  from: 'a',
  term: 2,
  round,
  commitIndex: 1,
  entries: entries({ term: 2, index: 1 }, ...Array.from({ length: count }, () => command(3))),
});

const send = (message: Message<Bytes>): Action<Bytes, Bytes> => ({
  type: 'sendMessage',
  to: 'b',
  message,
});

function framesOf(feed: DashboardFeed): { frames: DashboardFrame[]; stop: () => void } {
  const frames: DashboardFrame[] = [];
  const watch = feed.frame$.subscribe((text) => frames.push(JSON.parse(text) as DashboardFrame));
  return { frames, stop: () => watch.unsubscribe() };
}

const typeOf = (text: string): string => (JSON.parse(text) as DashboardFrame).type;

describe('the feed of a node', () => {
  it(
    'begins with a status, then sends events and statuses at a steady rate',
    marbles((m) => {
      const feed = feedOf();
      // Events before the first subscription are dropped.
      m.hot('mm--m-mm--').subscribe(() => feed.onAction(send(call(1))));
      const type$ = m.cold('--w').pipe(mergeMap(() => feed.frame$.pipe(map(typeOf))));
      const types = { s: 'status', e: 'events' };
      m.expect(type$, '^------------!').toBeObservable('--s--e--(es)', types);
    }),
  );

  it(
    'begins with a status for a later subscriber, too',
    marbles((m) => {
      const feed = feedOf();
      m.hot('-m--m-').subscribe(() => feed.onAction(send(call(1))));
      const type$ = feed.frame$.pipe(map(typeOf));
      const types = { s: 'status', e: 'events' };
      m.expect(type$, '^-----------!').toBeObservable('s--e--(es)', types);
      const later$ = m.cold('----w').pipe(mergeMap(() => type$));
      m.expect(later$, '^-----------!').toBeObservable('----s-(es)', types);
    }),
  );

  it(
    'combines messages of one kind into one event with their count',
    marbles((m) => {
      const feed = feedOf(5);
      m.hot('-m').subscribe(() => {
        for (let round = 1; round <= 10_000; round += 1) feed.onAction(send(call(round, 2)));
        feed.onAction(send(call(10_001)));
      });
      const frame$ = feed.frame$.pipe(
        map((text) => JSON.parse(text) as DashboardFrame),
        ofType('events'),
        map(({ events, omitted }) => [omitted, ...events]),
      );
      const common = { type: 'sent', at: 0, peers: ['b'], term: 2 } as const;
      m.expect(frame$, '^-----!').toBeObservable('-----e', {
        e: [
          0,
          {
            ...common,
            kind: 'append',
            count: 10_000,
            rounds: [1, 10_000],
            entries: 20_000,
            index: 3,
          },
          {
            ...common,
            kind: 'heartbeat',
            count: 1,
            rounds: [10_001, 10_001],
            entries: 0,
            index: 1,
          },
        ],
      });
    }),
  );

  it(
    'only counts the groups beyond the limit',
    marbles((m) => {
      const feed = feedOf(5);
      m.hot('-m').subscribe(() => {
        for (let term = 1; term <= 1000; term += 1) {
          const message: Message<Bytes> = { ...call(1), term };
          feed.onInput({ type: 'received', message });
        }
      });
      const frame$ = feed.frame$.pipe(
        map((text) => JSON.parse(text) as DashboardFrame),
        ofType('events'),
        map(({ events, omitted }) => [events.length, omitted]),
      );
      m.expect(frame$, '^-----!').toBeObservable('-----e', { e: [128, 872] });
    }),
  );

  it('counts requests only while there is a subscriber', async () => {
    const feed = feedOf(1);
    feed.onAnswered(1, false);
    const { frames, stop } = framesOf(feed);
    feed.onAnswered(1, false);
    feed.onAnswered(1, true);
    const loads = (): StatusFrame['load'][] =>
      frames.flatMap((frame) => (frame.type === 'status' ? [frame.load] : []));
    const answered = (): number => loads().reduce((sum, each) => sum + each.answered, 0);
    await expect.poll(answered).toBe(2);
    expect(loads().reduce((sum, each) => sum + each.failed, 0)).toBe(1);
    stop();
  });
});
