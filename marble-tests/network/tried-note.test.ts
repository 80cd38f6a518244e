/** Each shipped network delivers the `triedAfter` and `initialDigest` of a call. */
import { Subject } from 'rxjs';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { decodeNote, encodeNote, withNote } from '../../adapters/network/tried-note.js';
import { at, call, commandsAfter, vote } from '../../adapters/tools/testing/alphabet.js';
import { validateNodeId } from '../../lib/cluster-config.js';
import type { AppendEntriesCall, Message, NetworkAction } from '../../lib/index.js';
import { entriesOf } from '../../lib/index.js';
import type { Connect } from '../clusters/compose/parts.js';
import { composable } from '../clusters/compose/parts.js';
import { cleanUp, Client, codec, Node, open, pair, until } from './websocket-nodes.js';

afterEach(cleanUp);

const { networks } = await composable();

const marks = { triedAfter: 0, initialDigest: 2 ** 32 - 1 };

function start(connect: Connect, id: string) {
  const action$ = new Subject<NetworkAction<never, never>>();
  const messages: Message[] = [];
  const running = action$.pipe(connect(id, {} as never)).subscribe((input) => {
    if (input.type === 'received') messages.push(input.message);
  });
  onTestFinished(() => running.unsubscribe());
  const broadcast = (message: Message): void =>
    action$.next({ type: 'broadcastMessage', to: ['b', 'c'], message: message as Message<never> });
  return { messages, broadcast };
}

describe.each(Object.entries(networks))('%s', (_, make) => {
  it.each([{}, { clusterId: 7 }])('delivers each change, with %o', async (header) => {
    const connect = await make();
    const [a, ...others] = [start(connect, 'a'), start(connect, 'b'), start(connect, 'c')];
    const greeting = { ...vote('a', 1), ...header };
    await until(() => {
      a.broadcast(greeting);
      return others.every(({ messages }) => messages.length > 0);
    }, 'the nodes are connected');
    // Through the relay, this call waits in a queue and goes in parts, while a vote overtakes it.
    const entries = commandsAfter(at(2, 2), ['x'.repeat(50_000)]);
    const calls = [
      { ...call('a', 2), ...marks },
      { ...call('a', 2, { entries }), ...marks },
      { ...call('a', 2), triedAfter: 2 },
      call('a', 3),
      { ...call('a', 4), triedAfter: 1 },
      call('a', 4),
    ].map((each, round) => ({ ...each, ...header, round }));
    for (const sent of calls) {
      a.broadcast(sent);
      a.broadcast({ ...greeting, term: sent.term });
      const isSent = (each: Message): boolean =>
        each.type === sent.type &&
        each.round === sent.round &&
        each.entries.length === sent.entries.length;
      await until(() => others.every(({ messages }) => messages.some(isSent)), 'both have it');
      for (const { messages } of others) expect(messages.find(isSent)).toEqual(sent);
    }
  });
});

describe('a WebSocket', () => {
  const command = { type: 'command', command: new Uint8Array(600) } as const;
  const entries = entriesOf(at(1, 1), [command, command, command]);
  const long = { ...call('a', 1), entries, ...marks };

  it('delivers them with each part of a split call', async () => {
    const { a, b } = await pair({ maxFrameBytes: 1024 });
    await a.reaches('b', b, 'a');
    a.send('b', long);
    const calls = () => b.inputs.filter((each) => 'message' in each && 'entries' in each.message);
    await until(() => calls().length === 3, 'all parts arrive');
    for (const each of calls()) expect(each).toMatchObject({ message: marks });
  });

  it('delivers them with the first call of each connection', async () => {
    const { servers, a, b } = await pair();
    const expectFirstCall = async ({ inputs }: Node): Promise<void> => {
      await until(() => {
        a.send('b', long);
        return inputs.length > 0;
      }, 'a call arrives');
      expect(inputs[0]).toMatchObject({ message: marks });
    };
    await expectFirstCall(b);
    b.subscription.unsubscribe();
    await expectFirstCall(new Node(servers, 'b'));
  });

  it('applies no older note after an invalid one', async () => {
    const { servers, a } = await open();
    const client = new Client(servers, ['rxraft', 3, 'ours', 'b', 'a', 'messages', '', '']);
    await until(() => client.received.length > 0, 'the welcome');
    const plain = { ...call('b', 1), entries };
    for (const note of [encodeNote(long), '\0tried 1 x']) {
      client.socket.send(note);
      client.socket.send(codec.encode(plain));
    }
    await until(() => a.inputs.length === 2, 'both calls arrive');
    const messages = [{ ...plain, ...marks }, plain];
    expect(a.inputs).toEqual(messages.map((message) => ({ type: 'received', message })));
    expect(a.of('dropped')).toMatchObject([{ reason: 'malformed' }]);
  });
});

it('a note holds only for the calls of its term', () => {
  const note = decodeNote(encodeNote({ ...call('a', 2), ...marks }));
  expect(withNote(call('a', 2), note)).toMatchObject(marks);
  for (const other of [call('a', 1), call('a', 3), vote('a', 2)]) {
    expect(withNote({ ...other }, note)).toEqual(other);
  }
});

it('the longest note has the form of a node id', () => {
  const most = Number.MAX_SAFE_INTEGER;
  const longest: AppendEntriesCall = { ...call('a', most), triedAfter: most, initialDigest: most };
  expect(validateNodeId(encodeNote(longest))).toBeNull();
  expect(withNote(call('a', most), decodeNote(encodeNote(longest)))).toEqual(longest);
});
