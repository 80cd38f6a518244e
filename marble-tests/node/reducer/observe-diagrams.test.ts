/**
 * `observe` as diagrams: a snapshot, then the entries after the last known index. Runs in browsers,
 * too.
 *
 *     o open, s snapshot, e an entry, i no new entries, | the connection is lost
 */
import type { Observable, Subscription } from 'rxjs';
import { asyncScheduler, map } from 'rxjs';
import type { Context } from 'rxjs-marbles';
import { describe, expect, it } from 'vitest';
import { encodePieces } from '../../../adapters/codec/pieces.js';
import { StateDigest } from '../../../adapters/node/replica/state/state-digest.js';
import { valueCodec } from '../../../adapters/codec/values.js';
import type { WebSocketLike, WebSocketClass } from '../../../adapters/node/rpc/connection.js';
import { decodeRequests, encodeAnswer } from '../../../adapters/node/rpc/protocol.js';
import type { Observed } from '../../../adapters/node/reducer/observe.js';
import { observe } from '../../../adapters/node/reducer/observe.js';
import type {
  EntriesUpdate,
  NodeAnswer,
  NodeRequest,
} from '../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { marbles } from '../../marbles.js';

type Update = NodeAnswer | 'open';

const protocol = nodeProtocol();
const letters = valueCodec<string>();

const snapshot = (index: number, state: string): Update => ({
  type: 'snapshot',
  index,
  version: 1,
  piece: [...encodePieces(state)][0] ?? Uint8Array.of(),
  isLast: true,
});
const entries = (index: number, letter: string): EntriesUpdate => ({
  type: 'entries',
  index,
  batches: [{ term: 1, index, commands: [letters.encode(letter)] }],
});
const silence = (index: number): Update => ({ type: 'entries', index, batches: [] });

/** WebSockets that follow one diagram each, and the requests that they received. */
function drawn(m: Context, diagrams: readonly (readonly [string, Record<string, Update>])[]) {
  const rest = diagrams.map(([diagram, values]) =>
    m.cold<Update>(diagram, { o: 'open', ...values }),
  );
  const sockets = [...rest];
  const opened: string[] = [];
  const asked: NodeRequest[] = [];
  class DrawnSocket implements WebSocketLike {
    binaryType = '';
    readonly readyState = 1;
    readonly bufferedAmount = 0;
    onopen: WebSocketLike['onopen'] = null;
    onerror: WebSocketLike['onerror'] = null;
    onmessage: WebSocketLike['onmessage'] = null;
    onclose: WebSocketLike['onclose'] = null;
    private readonly diagram: Subscription | undefined;

    constructor(url: string) {
      opened.push(new URL(url).host);
      this.diagram = sockets.shift()?.subscribe({
        next: (update) => this.onUpdate(update),
        complete: () => this.onclose?.({ code: 1006, reason: 'gone' } as never),
      });
    }

    send(frame: Uint8Array): void {
      for (const each of decodeRequests(protocol, frame)) asked.push(each.asked.request);
    }

    close(): void {
      this.diagram?.unsubscribe();
    }

    private onUpdate(update: Update): void {
      if (update === 'open') return this.onopen?.({} as never);
      const { buffer } = new Uint8Array(encodeAnswer(protocol, 1, update));
      this.onmessage?.({ data: buffer } as never);
    }
  }
  const webSocket: WebSocketClass = DrawnSocket;
  return { webSocket, dialled: opened, asked, lives: rest };
}

/** The reconnect delay is two frames by default. */
function follow(webSocket: WebSocketClass, idleTimeoutMs = 100): Observed<string> {
  return observe<string, string, null>(['a:1', 'b:1'], {
    reducer: (state, letter) => ({ state: state + letter, result: null }),
    webSocket,
    idleTimeoutMs,
    reconnectDelayMs: { minimum: 4, maximum: 8 },
    random: () => 0,
    scheduler: asyncScheduler,
  });
}

const phases = ({ status$ }: Observed<string>): Observable<string> =>
  status$.pipe(map(({ phase }) => phase));

describe('an observer', () => {
  it(
    'gets a snapshot, then entries, and continues on the next node',
    marbles((m) => {
      const first = '       os-e-f---|         ';
      const next = '                   o-e-i- ';
      const entry = { e: entries(5, 'y'), f: entries(7, 'z') };
      const { webSocket, lives: diagrams } = drawn(m, [
        [first, { s: snapshot(4, 'x'), ...entry }],
        [next, { e: entries(8, '!'), i: silence(9) }],
      ]);
      const { state$ } = follow(webSocket);
      const unsubscribed = '^-----------------!';
      const expected = '    -a-b-c-------d---';
      const states$ = { a: 'x', b: 'xy', c: 'xyz', d: 'xyz!' };
      m.expect(state$, unsubscribed).toBeObservable(expected, states$);
      const opened = ['^--------!', '-----------^------!'];
      diagrams.forEach((diagram, at) => m.expect(diagram).toHaveSubscriptions(opened[at] ?? ''));
    }),
  );

  it.each([
    ['applies them after the last piece', ['opefsg'], '----ab', { a: 'xyz', b: 'xyz!' }],
    ['drops them with the connection', ['opef|', 'ose'], '-------ab', { a: 'x', b: 'xy' }],
    ['does not apply them to its old state', ['orpes'], '-a--b', { a: 'old', b: 'xy' }],
  ])('gets entries between the pieces of a snapshot, and %s', (_, diagrams, expected, states) => {
    const emptyPiece = Uint8Array.of(0x90);
    const updates: Record<string, Update> = {
      p: { type: 'snapshot', index: 4, version: 1, piece: emptyPiece, isLast: false },
      r: snapshot(1, 'old'),
      s: snapshot(4, 'x'),
      e: entries(5, 'y'),
      f: entries(6, 'z'),
      g: entries(7, '!'),
    };
    marbles((m) => {
      const { webSocket } = drawn(
        m,
        diagrams.map((diagram) => [diagram, updates]),
      );
      m.expect(follow(webSocket).state$, '^---------!').toBeObservable(expected, states);
    })();
  });

  it('requests everything first, and later the entries after the last index', () => {
    let asked: NodeRequest[] = [];
    marbles((m) => {
      const socket = drawn(m, [
        ['os-|', { s: snapshot(4, 'x') }],
        ['o-e-', { e: entries(5, 'y') }],
      ]);
      ({ asked } = socket);
      m.expect(follow(socket.webSocket).state$, '^--------!').toBeObservable('-a-----b--', {
        a: 'x',
        b: 'xy',
      });
    })();
    expect(asked).toEqual([
      { type: 'watch', after: null },
      { type: 'watch', after: 4 },
    ]);
  });

  it(
    'disconnects from a node that sends nothing',
    marbles((m) => {
      const { webSocket } = drawn(m, [
        ['o---------------', {}],
        ['os--------------', { s: snapshot(1, 'x') }],
      ]);
      const observed = follow(webSocket, 6);
      m.expect(observed.state$, '     ^-----------!').toBeObservable('---------a---', { a: 'x' });
      m.expect(phases(observed), '    ^-----------!').toBeObservable('c-----w-cl--i', {
        c: 'connecting',
        w: 'waiting',
        l: 'live',
        i: 'idle',
      });
    }),
  );

  it(
    'never goes back: it skips a node that is behind',
    marbles((m) => {
      const { webSocket } = drawn(m, [
        ['os|', { s: snapshot(9, 'x') }],
        ['oi-', { i: silence(3) }],
        ['oe-', { e: entries(10, 'y') }],
      ]);
      // The second delay is twice as long after two failures in a row.
      m.expect(follow(webSocket).state$, '^-----------!').toBeObservable('-a--------b--', {
        a: 'x',
        b: 'xy',
      });
    }),
  );
});

describe('an observer of nodes that send digests', () => {
  /** `state`: that of the node after the letter. Null: a later update has the digest. */
  function checked(index: number, letter: string, state: string | null): Update {
    const digest = new StateDigest();
    Array.from(digest.update(state));
    return { ...entries(index, letter), digest: state === null ? null : digest.value };
  }
  const updates: Record<string, Update> = {
    p: { type: 'snapshot', index: 4, version: 1, piece: Uint8Array.of(0x90), isLast: false },
    s: snapshot(4, 'x'),
    e: checked(5, 'y', 'xy'),
    u: checked(5, 'y', null),
    f: checked(6, 'z', 'xyz'),
    // The reducer of the nodes takes this command for a removal.
    d: checked(5, '-', ''),
    v: checked(5, '-', null),
    g: checked(6, 'z', 'z'),
    t: snapshot(6, 'z'),
    i: { type: 'entries', index: 4, batches: [], digest: null },
  };
  const states = { a: 'x', b: 'xy', c: 'xyz', z: 'z' };

  it.each([
    ['shows each state that has the digest', ['osef'], '-abc'],
    ['shows no state before its digest', ['osuf'], '-a-c'],
    ['shows a snapshot without the commands between its pieces', ['opusf'], '---ac'],
    ['asks the next node again for commands without a digest', ['osu|', 'oef'], '-a----bc'],
    ['loads the state again if its own differs', ['osd', 'ot'], '-a---z'],
    ['does so also after commands between the pieces', ['opvsg', 'ot'], '---a---z'],
  ])('%s', (_, diagrams, expected) => {
    marbles((m) => {
      const { webSocket } = drawn(
        m,
        diagrams.map((diagram) => [diagram, updates]),
      );
      m.expect(follow(webSocket).state$, '^---------!').toBeObservable(expected, states);
    })();
  });

  it(
    'waits longer before each reload, until a state has lasted for a minute',
    marbles((m) => {
      const diagrams = ['osd', 'osd', `os${' 999ms i'.repeat(60)}d`, 'os'];
      const { webSocket } = drawn(
        m,
        diagrams.map((diagram) => [diagram, updates]),
      );
      const observed = follow(webSocket, 100_000);
      // The delays are 2, 4 and 2 frames.
      m.expect(observed.state$, '^ 61s !').toBeObservable('-a---a-----a 60003ms a', states);
      m.expect(phases(observed), '^------!').toBeObservable('clw-clw', {
        c: 'connecting',
        l: 'live',
        w: 'waiting',
      });
    }),
  );
});
