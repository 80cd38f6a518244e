/**
 * A follower forwards requests to the leader, one hop only. Requests that were certainly not done
 * are retried until the time limit; writes that may have been done are not.
 */
import type { Observable } from 'rxjs';
import { BehaviorSubject, NEVER } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import {
  CommandFailed,
  CommandTooLarge,
  ConnectionLost,
  NotApplied,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
  Refused,
} from '../../../adapters/errors.js';
import { toNodeRequest } from '../../../adapters/data/key-value/protocol.js';
import type { NodeAnswer, NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import type { Answer } from './answers.js';
import { resultOf, valueReply } from './answers.js';
import type { Forwarding } from '../../../adapters/node/rpc/forwarding.js';
import { forwarding } from '../../../adapters/node/rpc/forwarding.js';
import type { Connection } from '../../../adapters/node/rpc/connection.js';

const key = new Uint8Array(Buffer.from('color'));
const value = new Uint8Array(Buffer.from('blue'));
const put = toNodeRequest({
  type: 'command',
  command: { type: 'put', key, value, condition: null },
});
const get = toNodeRequest({ type: 'get', key, stale: false });
const stale = toNodeRequest({ type: 'get', key, stale: true });
const done = resultOf('done');

/** A leader that throws these errors one after the other, and then answers. */
class FakeLeader {
  asked = 0;
  failures: Error[] = [];

  readonly answer = async (request: NodeRequest): Promise<NodeAnswer> => {
    this.asked += 1;
    const failure = this.failures.shift();
    if (failure !== undefined) throw failure;
    return request.type === 'query' ? valueReply(value) : done;
  };
}

/** Another node with scripted answers. An Error is the loss of the connection. */
class FakePeer implements Connection<NodeRequest, NodeAnswer> {
  isOpen = true;
  readonly asked: NodeRequest[] = [];
  private readonly hanging = new Set<(error: Error) => void>();

  constructor(
    readonly address: string,
    private readonly script: (Answer | Error | 'hang')[],
  ) {}

  ask(request: NodeRequest): Promise<Answer> {
    this.asked.push(request);
    const answer = this.script.shift() ?? done;
    if (answer === 'hang') return new Promise((_, reject) => this.hanging.add(reject));
    if (answer instanceof Error) this.isOpen = false;
    return answer instanceof Error ? Promise.reject(answer) : Promise.resolve(answer);
  }

  answers(): Observable<never> {
    return NEVER;
  }

  close(cause = 'closed'): void {
    this.isOpen = false;
    for (const reject of this.hanging) reject(new ConnectionLost(this.address, cause));
    this.hanging.clear();
  }
}

const lost = new ConnectionLost('b', 'gone');
const notLeader: Answer = { type: 'refused', reason: 'notLeader', text: '' };

let leader: FakeLeader;
let leader$: BehaviorSubject<string | null>;
let peers: Record<string, (FakePeer | Error)[]>;
let connections: string[];
let connecting: () => Promise<unknown>;
let node: Forwarding<NodeRequest, NodeAnswer>;

beforeEach(() => {
  vi.useFakeTimers();
  leader = new FakeLeader();
  leader$ = new BehaviorSubject<string | null>('a');
  peers = {};
  connections = [];
  connecting = async () => undefined;
  node = forwarding({
    id: 'a',
    leader$,
    protocol: nodeProtocol(),
    isOrdered: ({ type }) => type === 'dispatch',
    answerAsLeader: (request, receiver) =>
      void leader.answer(request).then(
        (answer) => receiver.resolve(answer),
        (error: unknown) => receiver.reject(error),
      ),
    answerLocally: (request) => {
      if (request.type === 'status') throw new Error('an invalid query');
      return request.type === 'query' && request.stale ? valueReply(undefined) : null;
    },
    connect: async (id) => {
      connections.push(id);
      await connecting();
      const peer = peers[id]?.shift() ?? new Error('not reachable');
      if (peer instanceof Error) throw peer;
      return peer;
    },
  });
});
afterEach(() => {
  node.close();
  expect(leader$.observed).toBe(false);
  vi.useRealTimers();
});

const ask = (request: NodeRequest, forwarded = false): Promise<Answer> =>
  new Promise((resolve) => node.answer(request, forwarded, resolve));

/** The answer, and the elapsed milliseconds. */
async function answered(
  request: NodeRequest,
  forwarded = false,
): Promise<readonly [Answer, number]> {
  const begin = performance.now();
  const results: (readonly [Answer, number])[] = [];
  void ask(request, forwarded).then((answer) => {
    results.push([answer, Math.round(performance.now() - begin)]);
  });
  for (let ms = 0; results.length === 0 && ms < 10_000; ms += 1) {
    await vi.advanceTimersByTimeAsync(1);
  }
  return results[0] ?? [{ type: 'unknown', text: 'no answer at all' }, Infinity];
}

it('a request that a node can not answer by itself is refused', async () => {
  const [answer] = await answered({ type: 'status' });
  expect(answer).toEqual({ type: 'refused', reason: 'failed', text: 'an invalid query' });
});

describe('the leader', () => {
  it('answers its clients and other nodes', async () => {
    expect((await answered(put))[0]).toEqual(done);
    expect((await answered(get, true))[0]).toEqual(valueReply(value));
    expect(connections).toEqual([]);
  });

  it.each([
    ['notApplied', new NotApplied('the entry of another leader')],
    ['notReady', new Refused('notReady')],
    ['notLeader', new NotLeader(null)],
  ])('retries after an error that excludes an effect: %s', async (_, failure) => {
    leader.failures = [failure, failure];
    expect((await answered(put))[0]).toEqual(done);
    expect(leader.asked).toBe(3);
  });

  it.each<[Error, Answer['type'], string]>([
    [new OutcomeUnknown('lost'), 'unknown', 'lost'],
    [new Overloaded('of it'), 'refused', 'of it'],
    [new CommandTooLarge(9, 8), 'refused', 'maxCommandBytes'],
    [new CommandFailed(new Error('broken')), 'refused', 'broken'],
    [new Error('a fault of ours'), 'unknown', 'a fault of ours'],
  ])('does not retry after other errors: %s', async (failure, type, text) => {
    leader.failures = [failure];
    const [answer] = await answered(put);
    expect(answer).toMatchObject({ type, text: expect.stringContaining(text) as string });
    expect(leader.asked).toBe(1);
  });

  it.each([new OutcomeUnknown('the answer is not kept'), new NotApplied('of this command')])(
    'holds no write behind one that fails for its own sake: %s',
    async (failure) => {
      leader.failures = [failure];
      void ask({ type: 'dispatch', requestId: 'repeated', command: value });
      await vi.advanceTimersByTimeAsync(1);
      const [answer, elapsedMs] = await answered(put);
      expect([answer, elapsedMs, leader.asked]).toEqual([done, 0, 2]);
    },
  );

  it('tries no held write behind one that it refuses again at once', async () => {
    const tried: unknown[] = [];
    const refusals = [new Refused('notReady'), new Refused('notReady')];
    const own = forwarding<NodeRequest, NodeAnswer>({
      id: 'a',
      leader$,
      protocol: nodeProtocol(),
      isOrdered: () => true,
      answerLocally: () => null,
      answerAsLeader: (request, receiver) => {
        tried.push(request);
        const refusal = refusals.pop();
        if (refusal) receiver.reject(refusal);
        else receiver.resolve(done);
      },
      connect: () => Promise.reject(new Error('not needed')),
    });
    for (const request of [put, get]) own.answer(request, false, () => undefined);
    await vi.advanceTimersByTimeAsync(100);
    own.close();
    expect(tried).toEqual([put, put, put, get]);
  });

  it('refuses after the time limit, and names the missing majority', async () => {
    leader.failures = Array.from({ length: 1000 }, () => new Refused('notReady'));
    const [answer, elapsedMs] = await answered(get);
    expect(answer).toMatchObject({ type: 'refused', reason: 'noLeader' });
    expect(elapsedMs).toBeGreaterThanOrEqual(3000);
    expect(elapsedMs).toBeLessThan(3100);
  });
});

describe('a follower', () => {
  beforeEach(() => leader$.next('b'));

  it('forwards over one connection, but not requests that were forwarded to it', async () => {
    const peer = new FakePeer('b', []);
    peers['b'] = [peer];
    expect((await answered(put))[0]).toEqual(done);
    expect((await answered(get))[0]).toEqual(done);
    expect([connections, peer.asked]).toEqual([['b'], [put, get]]);
    expect((await answered(put, true))[0]).toMatchObject({ reason: 'notLeader' });
    expect(peer.asked).toHaveLength(2);
    expect(leader.asked).toBe(0);
  });

  it('answers a stale read by itself', async () => {
    expect((await answered(stale))[0]).toEqual(valueReply(undefined));
    expect(connections).toEqual([]);
  });

  it('retries if the request was not received or there was no leader', async () => {
    peers['b'] = [new Error('refused'), new FakePeer('b', [notLeader, done])];
    expect((await answered(put))[0]).toEqual(done);
    expect(connections).toEqual(['b', 'b']);
  });

  it('retries a lost read, but not a write that may have been done', async () => {
    const second = new FakePeer('b', []);
    peers['b'] = [new FakePeer('b', [lost]), second];
    expect((await answered(put))[0]).toMatchObject({ type: 'unknown' });
    expect((await answered(put))[0]).toEqual(done);
    expect(second.asked).toEqual([put]);
    peers['b'] = [new FakePeer('b', [])];
    second.close();
    expect((await answered(get))[0]).toEqual(done);
  });

  it('ends requests to a leader that hangs soon after another node leads', async () => {
    const hangs = new FakePeer('b', ['hang', 'hang']);
    const next = new FakePeer('c', []);
    peers = { b: [hangs], c: [next] };
    const write = ask(put);
    const read = ask(get);
    await vi.advanceTimersByTimeAsync(5);
    leader$.next(null);
    await vi.advanceTimersByTimeAsync(5);
    expect(hangs.isOpen).toBe(true);
    leader$.next('c');
    await vi.advanceTimersByTimeAsync(150);
    expect(hangs.isOpen).toBe(true);
    await vi.advanceTimersByTimeAsync(100);
    expect(hangs.isOpen).toBe(false);
    expect(await write).toMatchObject({ type: 'unknown' });
    expect(await read).toEqual(done);
    expect(next.asked).toEqual([get]);
  });

  it('holds a write, but no read, while an earlier write is at the former leader', async () => {
    const next = new FakePeer('c', []);
    peers = { b: [new FakePeer('b', ['hang'])], c: [next] };
    void ask(put);
    await vi.advanceTimersByTimeAsync(5);
    leader$.next('c');
    const [write, read] = [ask(put), ask(get)];
    await vi.advanceTimersByTimeAsync(150);
    expect(next.asked).toEqual([get]);
    await vi.advanceTimersByTimeAsync(100);
    expect([await write, await read, next.asked]).toEqual([done, done, [get, put]]);
  });

  it('lets no held write overtake one that the former leader refuses as overloaded', async () => {
    const overloaded: Answer = { type: 'refused', reason: 'overloaded', text: 'of b' };
    const next = new FakePeer('c', []);
    peers = { b: [new FakePeer('b', [done, overloaded])], c: [next] };
    await answered(put);
    const first = ask(put);
    leader$.next('c');
    const [second] = await answered(put);
    expect([await first, second, next.asked]).toEqual([overloaded, overloaded, []]);
    expect((await answered(put))[0]).toEqual(done);
  });

  it('holds a refused write for longer while others are answered', async () => {
    const peer = new FakePeer('b', []);
    const delaysMs = [800, 1600];
    vi.spyOn(peer, 'ask')
      .mockImplementation(() => new Promise((end) => setTimeout(end, delaysMs.shift(), done)))
      .mockResolvedValueOnce(notLeader);
    peers['b'] = [peer];
    const refused = answered(put);
    void ask(put);
    void ask(put);
    expect(Math.round((await refused)[1] / 100)).toBe(16);
  });

  it('holds a refused write for a second at most while an earlier one hangs', async () => {
    peers['b'] = [new FakePeer('b', ['hang', notLeader])];
    void ask(put);
    const [answer, elapsedMs] = await answered(put);
    expect([answer, Math.round(elapsedMs / 100)]).toEqual([done, 10]);
  });

  it('retries a write that was certainly not sent', async () => {
    const second = new FakePeer('b', []);
    peers['b'] = [new FakePeer('b', [new ConnectionLost('b', 'gone', false)]), second];
    expect((await answered(put))[0]).toEqual(done);
    expect(second.asked).toEqual([put]);
  });

  it('stops connecting to a leader as soon as another node leads', async () => {
    const late = new FakePeer('b', []);
    const next = new FakePeer('c', []);
    peers = { b: [late], c: [next] };
    connecting = () => new Promise((resolve) => setTimeout(resolve, 1400));
    const answer = answered(put);
    await vi.advanceTimersByTimeAsync(5);
    connecting = async () => undefined;
    leader$.next('c');
    expect((await answer)[1]).toBeLessThan(100);
    expect((await answer)[0]).toEqual(done);
    await vi.advanceTimersByTimeAsync(1700);
    expect([late.isOpen, late.asked, next.asked]).toEqual([false, [], [put]]);
  });

  it('waits for a leader, and then asks it at once', async () => {
    leader$.next(null);
    const peer = new FakePeer('c', []);
    peers['c'] = [peer];
    const answer = answered(put);
    setTimeout(() => leader$.next('c'), 700);
    expect(await answer).toEqual([done, 700]);
  });

  it('answers waiting requests itself when it becomes the leader', async () => {
    leader$.next(null);
    const answer = answered(put);
    setTimeout(() => leader$.next('a'), 700);
    expect(await answer).toEqual([done, 700]);
  });

  it('refuses after about 3 s without a leader', async () => {
    leader$.next(null);
    const [answer, elapsedMs] = await answered(put);
    expect(answer).toMatchObject({ type: 'refused', reason: 'noLeader' });
    expect(elapsedMs).toBe(3000);
  });

  it('refuses waiting requests and closes its connection when it stops', async () => {
    const peer = new FakePeer('b', ['hang']);
    peers['b'] = [peer];
    const hanging = ask(put);
    await vi.advanceTimersByTimeAsync(5);
    leader$.next(null);
    const waiting = ask(put);
    node.close();
    await vi.advanceTimersByTimeAsync(1);
    expect(peer.isOpen).toBe(false);
    expect(await hanging).toMatchObject({ type: 'unknown' });
    expect(await waiting).toMatchObject({ reason: 'noLeader' });
  });
});
