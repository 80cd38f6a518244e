/** Which answers and failures make the client ask the next node. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { request } from './request.js';
import type { Answer, Request } from '../store-protocol.js';
import { maxValueBytes } from '../../adapters/store/commands.js';
import { keyValueProtocol } from '../store-protocol.js';
import { scriptedSocket } from '../rpc/scripted-socket.js';

const key = new Uint8Array([1]);
const get: Request = { type: 'get', key, stale: false };
const put: Request = { type: 'command', command: { type: 'delete', key, condition: null } };
const done: Answer = { type: 'done' };
const noLeader: Answer = { type: 'refused', reason: 'noLeader', text: 'no leader' };
const overloaded: Answer = { type: 'refused', reason: 'overloaded', text: 'full' };

/** The node is down, answers, loses the connection, hangs, or answers only probes. */
type Behaviour = 'down' | Answer | 'lost' | 'hangs' | 'busy';

let contacted: string[];
let open: number;

beforeEach(() => {
  contacted = [];
  open = 0;
  vi.useFakeTimers();
});
afterEach(() => {
  expect(open).toBe(0);
  vi.useRealTimers();
});

async function ask(asked: Request, nodes: Record<string, Behaviour>): Promise<Answer> {
  const answer = request(asked, {
    nodes: Object.keys(nodes),
    dialer: {
      open: (address) => {
        contacted.push(address);
        open += 1;
        const behaviour = nodes[address] ?? 'down';
        const script =
          behaviour === 'down'
            ? behaviour
            : ({ type }: Request) => {
                if (behaviour === 'busy') return type === 'status' ? [overloaded] : [];
                return behaviour === 'hangs' ? [] : [behaviour];
              };
        return scriptedSocket(keyValueProtocol, script, () => (open -= 1));
      },
    },
  });
  await vi.advanceTimersByTimeAsync(30_000);
  return answer;
}

describe('a client', () => {
  it('asks one node after the other until one answers', async () => {
    expect(await ask(put, { a: 'down', b: 'down', c: done })).toEqual(done);
    expect(contacted).toEqual(['a', 'b', 'c']);
  });

  it('asks the next node if one knows no leader, but not after another refusal', async () => {
    expect(await ask(put, { a: noLeader, b: done })).toEqual(done);
    expect(await ask(put, { a: noLeader, b: 'down' })).toHaveProperty(
      'text',
      expect.stringMatching(/^no leader; b: /),
    );
    expect(await ask(put, { a: overloaded, b: done })).toEqual(overloaded);
  });

  it('repeats a request whose connection was lost', async () => {
    expect(await ask(get, { a: 'lost', b: { type: 'missing' } })).toEqual({ type: 'missing' });
    contacted = [];
    expect(await ask(put, { a: 'lost', b: done })).toEqual(done);
    expect(await ask(put, { a: 'lost', b: 'down' })).toEqual({ type: 'unknown', text: 'a: lost' });
    expect(await ask(put, { a: 'lost', b: overloaded })).toMatchObject({ type: 'unknown' });
    expect(contacted).toEqual(['a', 'b', 'a', 'b', 'a', 'b']);
    const remove: Request = { type: 'remove', id: 'n1' };
    expect(await ask(remove, { a: 'lost', b: done })).toEqual(done);
  });

  it('reports for each node why it did not answer', async () => {
    expect(await ask(put, { a: 'down', b: 'down' })).toEqual({
      ...{
        type: 'refused',
        reason: 'unreachable',
        text: expect.stringMatching(/^a: no connection.*; b: no connection/) as string,
      },
    });
  });

  it('repeats a request elsewhere if its node is frozen', async () => {
    expect(await ask(put, { a: 'hangs', b: done })).toEqual(done);
  });

  it('stays with a node that answers its probes', async () => {
    expect(await ask(put, { a: 'busy', b: done })).toHaveProperty('text', 'a: no answer in time');
  });

  it('ends at the timeout: the outcome of a write is unknown', async () => {
    const late = 'the node does not respond';
    expect(await ask(put, { a: 'hangs', b: 'hangs' })).toEqual({
      ...{ type: 'unknown', text: `a: ${late}` },
    });
    expect(await ask(get, { a: 'hangs', b: 'hangs' })).toMatchObject({
      ...{ type: 'refused', reason: 'unreachable', text: `a: ${late}; b: no answer in time` },
    });
  });

  it('refuses a request over a limit without asking a node', async () => {
    const value = new Uint8Array(maxValueBytes + 1);
    const command = { type: 'put', key, value, condition: null } as const;
    expect(await ask({ type: 'command', command }, { a: done })).toMatchObject({
      ...{ type: 'refused', reason: 'tooLarge' },
    });
    expect(contacted).toEqual([]);
  });
});
