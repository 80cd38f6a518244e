/** A watch that reconnects, and the lines that `rxraft watch` prints. */
import type { Observable } from 'rxjs';
import { firstValueFrom, take, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import type { Request, WatchAnswer } from '../../../adapters/data/key-value/protocol.js';
import { toStoreRequest } from '../../../adapters/data/key-value/protocol.js';
import type { NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import type { Failure } from '../../../adapters/node/rpc/protocol.js';
import { isFailure } from '../../../adapters/node/rpc/protocol.js';
import type { Answer } from '../../node/rpc/answers.js';
import { watchReply } from '../../node/rpc/answers.js';
import { scriptedSocket } from '../../node/rpc/scripted-socket.js';
import type { WatchSettings, Lost } from '../../../adapters/data/key-value/watch-client.js';
import { watchThroughReconnects } from '../../../adapters/data/key-value/watch-client.js';
import { linesOf } from '../../../adapters/tools/cli/keys/watch-command.js';

const key = new Uint8Array(Buffer.from('color'));
const value = new Uint8Array(Buffer.from('blue'));
const changes = (index: number): WatchAnswer => ({
  type: 'changes',
  index,
  changes: [{ key, value }],
});

/** Connections that send these answers and are then lost, except for the last one. */
function following(
  connections: (WatchAnswer | Failure | 'down')[][],
  options: Partial<WatchSettings> = {},
): { answers$: Observable<WatchAnswer | Lost>; asked: Request[]; closed: string[] } {
  const asked: Request[] = [];
  const closed: string[] = [];
  const open = (address: string) => {
    const answers = connections.shift() ?? [];
    const script = (request: NodeRequest): (Answer | 'lost')[] => {
      asked.push(toStoreRequest(request));
      const sent = answers
        .filter((each) => each !== 'down')
        .map((each) => (isFailure(each) ? each : watchReply(each)));
      return connections.length > 0 ? [...sent, 'lost'] : sent;
    };
    return scriptedSocket(nodeProtocol(), answers[0] === 'down' ? 'down' : script, () =>
      closed.push(address),
    );
  };
  const given = { urls: ['a', 'b'], key, isPrefix: false, from: null, retryDelayMs: () => 1 };
  return {
    answers$: watchThroughReconnects({ ...given, dialer: { open }, ...options }),
    asked,
    closed,
  };
}

const froms = (asked: Request[]): unknown[] =>
  asked.map((each) => (each.type === 'watch' ? each.from : each));

describe('a watch through reconnects', () => {
  it('continues on the next node after the last index', async () => {
    const { answers$, asked, closed } = following([
      [{ type: 'watching', index: 4 }],
      ['down'],
      [{ type: 'watching', index: 4 }, changes(5), changes(9)],
      [{ type: 'watching', index: 9 }, changes(10)],
    ]);
    const types = await firstValueFrom(answers$.pipe(take(9), toArray()));
    expect(froms(asked)).toEqual([null, 5, 10]);
    expect(types.map(({ type }) => type)).toEqual([
      ...['watching', 'lost', 'lost', 'watching', 'changes', 'changes', 'lost'],
      ...['watching', 'changes'],
    ]);
    expect(closed).toContain('a');
  });

  it('fails at once if it is forbidden', async () => {
    const { answers$ } = following([[{ type: 'refused', reason: 'forbidden', text: 'no right' }]]);
    await expect(firstValueFrom(answers$)).rejects.toThrow('no right');
  });

  it('requests the current values again if they were incomplete', async () => {
    const piece: WatchAnswer = { type: 'current', index: 7, isLast: false, values: [] };
    const { answers$, asked } = following(
      [[{ type: 'watching', index: 2 }, piece], [piece, { ...piece, isLast: true }], [changes(8)]],
      { from: 3 },
    );
    await firstValueFrom(answers$.pipe(take(7), toArray()));
    expect(froms(asked)).toEqual([3, 3, 8]);
  });

  it('drops an index of another history at the first piece of the current values', async () => {
    const piece: WatchAnswer = { type: 'current', index: 7, isLast: false, values: [] };
    const { answers$, asked } = following([[piece], [piece]], { from: 9 });
    await firstValueFrom(answers$.pipe(take(3), toArray()));
    expect(froms(asked)).toEqual([9, 0]);
  });

  it('requests a valid index after an invalid answer (H6)', async () => {
    const last = Number.MAX_SAFE_INTEGER;
    const { answers$, asked } = following([[changes(last)], [changes(last)], [changes(last)]]);
    await firstValueFrom(answers$.pipe(take(5), toArray()));
    expect(froms(asked)).toEqual([null, last, last]);
  });

  it('fails if no node answers within the timeout', async () => {
    const connections = Array.from({ length: 1000 }, () => ['down' as const]);
    const { answers$ } = following(connections, { timeoutMs: 30 });
    await expect(firstValueFrom(answers$.pipe(toArray()))).rejects.toThrow('no connection');
  });

  it('uses the next node after a refusal', async () => {
    const { answers$, asked } = following([
      [{ type: 'refused', reason: 'overloaded', text: 'too many' }],
      [changes(1)],
    ]);
    const all = await firstValueFrom(answers$.pipe(take(2), toArray()));
    expect(all).toEqual([{ type: 'lost', cause: 'too many' }, changes(1)]);
    expect(asked).toHaveLength(2);
  });

  it('closes its connection on unsubscribe', async () => {
    const { answers$, closed } = following([[changes(1)]]);
    await firstValueFrom(answers$);
    expect(closed).toEqual(['a']);
  });
});

describe('a line', () => {
  const invalid = { key: new Uint8Array([255, 10]), value: new Uint8Array(0) };

  it('is printed as text without control characters', () => {
    expect(linesOf(changes(5), false, true)).toEqual(['5 put color blue']);
    const list = [{ key, value: null }, invalid];
    expect(linesOf({ type: 'changes', index: 6, changes: list }, false, true)).toEqual([
      '6 delete color',
      '6 put {"base64":"/wo="}',
    ]);
    expect(linesOf({ type: 'watching', index: 6 }, false, true)).toEqual([]);
  });

  it('is printed as JSON with exact bytes', () => {
    const list = [{ key, value }, { key, value: null }, invalid];
    expect(
      linesOf({ type: 'changes', index: 6, changes: list }, true, true).map(
        (line) => JSON.parse(line) as unknown,
      ),
    ).toEqual([
      { index: 6, type: 'put', key: 'color', value: 'blue' },
      { index: 6, type: 'delete', key: 'color' },
      { index: 6, type: 'put', key: { base64: '/wo=' }, value: '' },
    ]);
  });

  it('reports once that older changes were compacted', () => {
    const piece: WatchAnswer = {
      type: 'current',
      index: 7,
      isLast: false,
      values: [{ key, value }],
    };
    expect(linesOf(piece, false, true)).toEqual([
      expect.stringContaining('7 older changes were compacted'),
      '7 is color blue',
    ]);
    expect(linesOf(piece, true, true)[0]).toBe('{"index":7,"type":"compacted"}');
    expect(linesOf(piece, false, false)).toEqual(['7 is color blue']);
  });
});
