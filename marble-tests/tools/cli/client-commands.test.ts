/** Which answers and failures make the client ask the next node. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { request } from './request.js';
import type { ClientOptions } from '../../../adapters/tools/cli/shell/client-commands.js';
import { withCluster } from '../../../adapters/tools/cli/shell/client-commands.js';
import type { Answer, Request } from '../../../adapters/data/key-value/protocol.js';
import type { NodeAnswer, NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import type { Failure } from '../../../adapters/node/rpc/protocol.js';
import { resultOf, valueReply } from '../../node/rpc/answers.js';
import { maxValueBytes } from '../../../adapters/data/store/commands.js';
import { scriptedSocket } from '../../node/rpc/scripted-socket.js';

const key = new Uint8Array([1]);
const get: Request = { type: 'get', key, stale: false };
const put: Request = { type: 'command', command: { type: 'delete', key, condition: null } };
const done: Answer = { type: 'done' };
const applies = resultOf('done');
const noLeader: Failure = { type: 'refused', reason: 'noLeader', text: 'no leader' };
const overloaded: Failure = { type: 'refused', reason: 'overloaded', text: 'full' };

/** The node is down, answers, loses the connection, hangs, or answers only probes. */
type Behaviour = 'down' | NodeAnswer | Failure | 'lost' | 'hangs' | 'busy';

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

function optionsFor(nodes: Record<string, Behaviour>): ClientOptions {
  return {
    nodes: Object.keys(nodes),
    dialer: {
      open: (address) => {
        contacted.push(address);
        open += 1;
        const behaviour = nodes[address] ?? 'down';
        const script =
          behaviour === 'down'
            ? behaviour
            : ({ type }: NodeRequest) => {
                if (behaviour === 'busy') return type === 'status' ? [overloaded] : [];
                return behaviour === 'hangs' ? [] : [behaviour];
              };
        return scriptedSocket(nodeProtocol(), script, () => (open -= 1));
      },
    },
  };
}

async function ask(asked: Request, nodes: Record<string, Behaviour>): Promise<Answer> {
  const answer = request(asked, optionsFor(nodes));
  await vi.advanceTimersByTimeAsync(30_000);
  return answer;
}

describe('a client', () => {
  it('asks one node after the other until one answers', async () => {
    expect(await ask(put, { a: 'down', b: 'down', c: applies })).toEqual(done);
    expect(contacted).toEqual(['a', 'b', 'c']);
  });

  it('asks the next node if one knows no leader, but not after another refusal', async () => {
    expect(await ask(put, { a: noLeader, b: applies })).toEqual(done);
    expect(await ask(put, { a: noLeader, b: 'down' })).toHaveProperty(
      'text',
      expect.stringMatching(/^no leader; b: /),
    );
    expect(await ask(put, { a: overloaded, b: applies })).toEqual(overloaded);
  });

  it('repeats a request whose connection was lost', async () => {
    expect(await ask(get, { a: 'lost', b: valueReply(undefined) })).toEqual({ type: 'missing' });
    contacted = [];
    expect(await ask(put, { a: 'lost', b: applies })).toEqual(done);
    expect(await ask(put, { a: 'lost', b: 'down' })).toEqual({ type: 'unknown', text: 'a: lost' });
    expect(await ask(put, { a: 'lost', b: overloaded })).toMatchObject({ type: 'unknown' });
    expect(contacted).toEqual(['a', 'b', 'a', 'b', 'a', 'b']);
    const options = optionsFor({ a: 'lost', b: { type: 'membersChanged' } });
    const removed = withCluster(options, (cluster) => cluster.ask({ type: 'remove', id: 'n1' }));
    await vi.advanceTimersByTimeAsync(30_000);
    expect(await removed).toEqual({ type: 'membersChanged' });
  });

  it('reports for each node why it did not answer', async () => {
    expect(await ask(put, { a: 'down', b: 'down' })).toEqual({
      type: 'refused',
      reason: 'unreachable',
      text: expect.stringMatching(/^a: no connection.*; b: no connection/) as string,
    });
  });

  it('repeats a request elsewhere if its node is frozen', async () => {
    expect(await ask(put, { a: 'hangs', b: applies })).toEqual(done);
  });

  it('stays with a node that answers its probes', async () => {
    expect(await ask(put, { a: 'busy', b: applies })).toHaveProperty(
      'text',
      'a: no answer in time',
    );
  });

  it('ends at the timeout: the outcome of a write is unknown', async () => {
    const late = 'the node does not respond';
    expect(await ask(put, { a: 'hangs', b: 'hangs' })).toEqual({
      type: 'unknown',
      text: `a: ${late}`,
    });
    expect(await ask(get, { a: 'hangs', b: 'hangs' })).toMatchObject({
      type: 'refused',
      reason: 'unreachable',
      text: `a: ${late}; b: no answer in time`,
    });
  });

  it('refuses a request over a limit without asking a node', async () => {
    const value = new Uint8Array(maxValueBytes + 1);
    const command = { type: 'put', key, value, condition: null } as const;
    expect(await ask({ type: 'command', command }, { a: applies })).toMatchObject({
      type: 'refused',
      reason: 'tooLarge',
    });
    expect(contacted).toEqual([]);
  });
});
