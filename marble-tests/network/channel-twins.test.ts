/** Two runs with one id on a channel to all nodes. */
import type { Observable } from 'rxjs';
import { delay, filter, firstValueFrom, NEVER, of, Subject, takeUntil, tap } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { pack } from '../../adapters/codec/message-pack.js';
import { byteCodec } from '../../adapters/codec/values.js';
import type { Channel, PeerChannel } from '../../adapters/network/channel/channel-network.js';
import {
  broadcastChannel,
  channelNetwork,
  ConfigError,
  subjectChannel,
  webSocketChannel,
} from '../../adapters/network/channel/channel-network.js';
import { relay } from '../../adapters/node/relay/relay.js';
import type { NetworkAction } from '../../lib/action.js';
import { ofType } from '../../lib/index.js';
import { marbles } from '../marbles.js';
import { until } from './websocket-nodes.js';

type Action = NetworkAction<Uint8Array, Uint8Array>;
type Marbles = Parameters<Parameters<typeof marbles>[0]>[0];

const networkOf = (id: string, channels: Observable<PeerChannel>) =>
  channelNetwork({ cluster: 'ours', id, channels, commands: byteCodec, snapshots: byteCodec });

/** Shows a log that ends at this index. */
const showing = (index: number): Action => ({
  type: 'sendMessage',
  to: 'b',
  message: { type: 'preVoteCall', from: 'a', term: 1, round: 1, lastPosition: { term: 1, index } },
});

/** A channel to all, which returns each frame to its sender too. A frame takes 2 ms. */
class Bus {
  isCut = false;
  readonly frame$ = new Subject<unknown>();

  get channels(): Observable<PeerChannel> {
    const stop$ = new Subject<void>();
    const data$ = this.frame$.pipe(
      filter(() => !this.isCut),
      delay(2),
      takeUntil(stop$),
    );
    const channel: Channel = {
      postMessage: (data) => this.frame$.next(data),
      addEventListener: (type, listener) => {
        if (type === 'message') data$.subscribe((data) => listener({ data }));
      },
      removeEventListener: () => stop$.next(),
    };
    return of({ channel, peer: null });
  }
}

const twice = expect.objectContaining({ name: 'ConfigError', field: 'id' }) as unknown;

/**
 * Each row is a run of a: `^` starts it, `!` stops it, and a digit is a message that shows a log of
 * this length. The bus is cut from `x` until `o`. Returns when each run has errored.
 */
function endsOf(m: Marbles, cuts: string, ...rows: string[]): (number | null)[] {
  const bus = new Bus();
  m.cold(cuts).subscribe((mark) => (bus.isCut = mark === 'x'));
  const ends = rows.map((): number | null => null);
  for (const [at, row] of rows.entries()) {
    const [action$, stop$] = [new Subject<Action>(), new Subject<void>()];
    const error = (cause: unknown): void => {
      expect(cause).toEqual(twice);
      ends[at] = m.scheduler.now();
    };
    const start = () =>
      action$.pipe(networkOf('a', bus.channels), takeUntil(stop$)).subscribe({ error });
    m.cold(row.replace('^', 's').replace('!', 'e')).subscribe((mark) => {
      if (mark === 's') start();
      else if (mark === 'e') stop$.next();
      else action$.next(showing(Number(mark)));
    });
  }
  m.flush();
  return ends;
}

describe('in a diagram', () => {
  // prettier-ignore
  const rows: [string, [cuts: string, ...runs: string[]], (number | null)[]][] = [
    ['the run that has just started ends',
      ['', '^-5---------------',
           '----------^-------'], [null, 14]],
    ['it ends although it gets newer entries while its question is under way',
      ['', '^-5---------------',
           '----------^-6-----'], [null, 14]],
    ['it ends each time that it starts again',
      ['', '^-----------------------',
           '----------^-------------',
           '----------------^-------'], [null, 14, 20]],
    ['after a partition, the younger of two equal runs ends',
      ['x 1s ----------o', '^-5 1s ---------------5',
                           '---------^-5'], [null, 1024]],
    ['after a partition, a run without data ends although it is older',
      ['x 1s ----------o', '^',
                           '---------^-5 1s ------5'], [1024, null]],
    ['after a partition, the run with the shorter log ends',
      ['x 1s ----------o', '^-5 1s ---------------5',
                           '---------^-6'], [1024, null]],
    ['an echo ends no run',
      ['', '^-5 1s 5 1s 5'], [null]],
    ['a restart goes on while the frames of the ended run arrive',
      ['', '^5!-----------',
           '--^-5 1s 5----'], [null, null]],
    ['an answer to an ended run does not end its successor',
      ['', '^------------!-----',
           '----------^--!-----',
           '-------------^-----'], [null, null, null]],
  ];

  for (const [name, [cuts, ...runs], expected] of rows) {
    it(
      name,
      marbles((m) => {
        expect(endsOf(m, cuts, ...runs)).toEqual(expected);
      }),
    );
  }

  for (const gap of [0, 1, 2, 3, 4, 5]) {
    it(
      `exactly one of two runs ends that start ${gap} ms apart`,
      marbles((m) => {
        const ends = endsOf(m, '', '^', `${'-'.repeat(gap)}^`);
        expect(ends.filter((end) => end !== null)).toHaveLength(1);
      }),
    );
  }

  it(
    'exactly one of two equal runs ends that ask at the same time',
    marbles((m) => {
      const ends = endsOf(m, 'x 1s o', '^5 2s 5', '^5 2s 5');
      expect(ends.filter((end) => end !== null)).toHaveLength(1);
    }),
  );

  it(
    'a run asks once in 500 ms while its frames return, and no invalid note ends it',
    marbles((m) => {
      const bus = new Bus();
      let questions = 0;
      const input$ = m.cold(`${'x 99ms '.repeat(10)}|`, { x: showing(1) }).pipe(
        tap(() => {
          const envelope = { rxraft: 2, cluster: 'ours', from: 'a', to: ['a'], ask: null };
          for (const bytes of [Uint8Array.of(0xc1), pack([1, 2]), pack([1, 2, [9, 9, 9]])])
            bus.frame$.next({ ...envelope, type: 'message', bytes });
        }),
        networkOf('a', bus.channels),
      );
      bus.frame$.subscribe((frame) => {
        const { to, bytes } = frame as { to: string[]; bytes?: Uint8Array };
        if (to.includes('a') && bytes?.length === 10) questions += 1;
      });
      m.expect(input$).toBeObservable('1s |');
      m.flush();
      expect(questions).toBe(2);
    }),
  );
});

it.each<[string, () => Promise<() => Observable<PeerChannel>>]>([
  ['a BroadcastChannel', async () => () => broadcastChannel('twins')],
  [
    'a plain Subject',
    async () => {
      const text$ = new Subject<string>();
      return () => subjectChannel(text$);
    },
  ],
  [
    'our relay',
    async () => {
      const url$ = new Subject<{ readonly url: string }>();
      const running = relay({ listen: '127.0.0.1:0' }).pipe(ofType('listening')).subscribe(url$);
      onTestFinished(() => running.unsubscribe());
      const { url } = await firstValueFrom(url$);
      return () => webSocketChannel(url, { webSocket: WebSocket });
    },
  ],
])('on %s, a second run ends with the steps, and a restart goes on', async (_, open) => {
  const channels = await open();
  const errors: unknown[] = [];
  let received = 0;
  const b = NEVER.pipe(networkOf('b', channels())).subscribe(() => (received += 1));
  onTestFinished(() => b.unsubscribe());
  function start() {
    const action$ = new Subject<Action>();
    const running = action$
      .pipe(networkOf('a', channels()))
      .subscribe({ error: (error: unknown) => errors.push(error) });
    onTestFinished(() => running.unsubscribe());
    const reachesB = (before = received) =>
      until(() => (action$.next(showing(1)), received > before + 10), 'b receives messages');
    return { running, reachesB };
  }
  const first = start();
  await first.reachesB();
  const second = start();
  await until(() => second.running.closed, 'the second run ends');
  await first.reachesB();
  const restarted = start();
  first.running.unsubscribe();
  await restarted.reachesB();
  expect(errors).toEqual([expect.any(ConfigError)]);
  expect(String(errors[0])).toMatch(/id: a already runs .* new id .* members.* stop the other one/);
});
