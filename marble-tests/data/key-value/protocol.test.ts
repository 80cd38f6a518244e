/** The frames between clients and nodes: encoding, limits and invalid frames. */
import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { byteCodec, DecodeError } from '../../../adapters/codec/values.js';
import type { RpcRequest } from '../../../adapters/node/rpc/protocol.js';
import * as rpc from '../../../adapters/node/rpc/protocol.js';
import type {
  Request,
  StoreAnswer,
  WatchAnswer,
} from '../../../adapters/data/key-value/protocol.js';
import {
  toNodeRequest,
  toStoreAnswer,
  toStoreRequest,
  validateRequest,
} from '../../../adapters/data/key-value/protocol.js';
import type { NodeAnswer, NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import type { Answer } from '../../node/rpc/answers.js';
import { resultOf, valueReply, watchReply } from '../../node/rpc/answers.js';
import { maxKeyBytes, maxValueBytes, results } from '../../../adapters/data/store/commands.js';
import { messageCodec } from '../../../adapters/codec/messages.js';
import { emptyEntries } from '../../../lib/entries.js';
import type { Message } from '../../../lib/message.js';
import { commands, keys, values } from './arbitraries.js';

const protocol = nodeProtocol();
const encodeRequest = (asked: RpcRequest<NodeRequest>) => rpc.encodeRequest(protocol, asked);
const decodeRequests = (frame: Uint8Array) => rpc.decodeRequests(protocol, frame);
const decodeRequest = (frame: Uint8Array) => decodeRequests(frame)[0]?.asked;
const encodeAnswer = (id: number, answer: Answer) => rpc.encodeAnswer(protocol, id, answer);
const decodeAnswer = (frame: Uint8Array) => rpc.decodeAnswer(protocol, frame);
const decodeStoreRequests = (frame: Uint8Array) =>
  decodeRequests(frame).map(({ asked }) => toStoreRequest(asked.request));
const decodeStoreAnswer = (frame: Uint8Array) => toStoreAnswer(decodeAnswer(frame).answer);

const runs = { numRuns: 300 };
const packr = new Packr({ useRecords: false });

const storeRequests: fc.Arbitrary<Request> = fc.oneof(
  fc.record({ type: fc.constant('command' as const), command: commands }),
  fc.record({ type: fc.constant('get' as const), key: keys, stale: fc.boolean() }),
  fc.constantFrom<Request>(
    { type: 'watch', key: new Uint8Array([0, 255]), isPrefix: true, from: null },
    { type: 'watch', key: new Uint8Array(0), isPrefix: false, from: 2 ** 53 - 1 },
  ),
);

const requests = fc.oneof(
  storeRequests.map(toNodeRequest),
  fc.constantFrom<NodeRequest>(
    { type: 'status' },
    { type: 'add', id: 'n4', address: '127.0.0.1:7104' },
    { type: 'add', id: '__proto__', address: '[::1]:7104' },
    { type: 'remove', id: 'n4' },
    { type: 'snapshot' },
  ),
);

const status = {
  id: 'n1',
  cluster: 'n1,n2',
  address: '127.0.0.1:7101',
  pid: 12,
  role: 'leader' as const,
  term: 3,
  leader: 'n1',
  commit: 8,
  applied: 7,
  keys: 2,
  members: { n1: '127.0.0.1:7101' },
  voters: ['n1'],
  nonVoters: ['n2'],
};

const someChanges = [
  { key: new Uint8Array([0, 255]), value: new Uint8Array([1]) },
  { key: new Uint8Array(0), value: null },
];

/** An answer of the store, and how a node sends it. */
type Sent = readonly [StoreAnswer, NodeAnswer];

const storeAnswers = fc.oneof(
  fc.constantFrom(...results).map((type): Sent => [{ type }, resultOf(type)]),
  values.map((value): Sent => [{ type: 'value', value }, valueReply(value)]),
  fc
    .constantFrom<WatchAnswer>(
      { type: 'watching', index: 0 },
      { type: 'changes', index: 8, changes: someChanges },
      { type: 'current', index: 8, isLast: false, values: [] },
      { type: 'current', index: 8, isLast: true, values: someChanges },
    )
    .map((answer): Sent => [answer, watchReply(answer)]),
);

const answers: fc.Arbitrary<Answer> = fc.oneof(
  storeAnswers.map(([, sent]) => sent),
  fc.constant<Answer>({ type: 'status', status }),
  fc.constantFrom<Answer>(
    { type: 'refused', reason: 'noLeader', text: 'no leader' },
    { type: 'refused', reason: 'overloaded', text: '' },
    { type: 'unknown', text: 'lost' },
    { type: 'changeRefused', reason: 'lastVoter', text: 'n1' },
    { type: 'snapshotTaken', index: 7 },
    { type: 'changeRefused', reason: 'noMajority', text: '' },
  ),
);

const ids = fc.maxSafeNat();

/** Converts bytes to plain lists, because a deep comparison distinguishes Buffer and Uint8Array. */
const plain = (value: unknown): unknown =>
  JSON.parse(
    JSON.stringify(value, (_, each: unknown) =>
      each instanceof Uint8Array
        ? [...each]
        : (each as { type?: string } | null)?.type === 'Buffer'
          ? (each as { data: unknown }).data
          : each,
    ),
  );

describe('a frame', () => {
  it('decodes to the encoded request', async () => {
    await fc.assert(
      fc.property(ids, fc.boolean(), requests, (id, forwarded, request) => {
        const asked = { id, forwarded, request };
        expect(plain(decodeRequest(encodeRequest(asked)))).toEqual(plain(asked));
      }),
      runs,
    );
  });

  it('decodes to the encoded answer', async () => {
    await fc.assert(
      fc.property(ids, answers, (id, answer) => {
        expect(plain(decodeAnswer(encodeAnswer(id, answer)))).toEqual(plain({ id, answer }));
      }),
      runs,
    );
  });

  it('carries the requests and answers of the store', async () => {
    await fc.assert(
      fc.property(storeRequests, storeAnswers, (request, [answer, sent]) => {
        const frame = encodeRequest({ id: 1, forwarded: false, request: toNodeRequest(request) });
        expect(plain(decodeStoreRequests(frame))).toEqual(plain([request]));
        expect(plain(decodeStoreAnswer(encodeAnswer(1, sent)))).toEqual(plain(answer));
      }),
      runs,
    );
  });

  it('has room for the longest request', () => {
    const key = new Uint8Array(maxKeyBytes);
    const value = new Uint8Array(maxValueBytes);
    const command = { type: 'put', key, value, condition: value } as const;
    expect(validateRequest({ type: 'command', command })).toBeNull();
    const request = toNodeRequest({ type: 'command', command });
    expect(protocol.validate(request)).toBeNull();
    const id = Number.MAX_SAFE_INTEGER;
    expect(encodeRequest({ id, forwarded: true, request }).length).toBeLessThan(
      protocol.maxFrameBytes,
    );
  });

  it('can not be decoded as a Raft message, and the other way round (H20)', async () => {
    const codec = messageCodec(byteCodec);
    await fc.assert(
      fc.property(ids, requests, answers, (id, request, answer) => {
        const frame = encodeRequest({ id, forwarded: false, request });
        expect(() => codec.decode(frame)).toThrow(DecodeError);
        expect(() => codec.decode(encodeAnswer(id, answer))).toThrow(DecodeError);
      }),
      runs,
    );
    const from = { from: 'n1', term: 3 };
    const lastPosition = { term: 2, index: 9 };
    const messages: Message<Uint8Array>[] = [
      { type: 'preVoteCall', ...from, round: 1, lastPosition },
      { type: 'preVoteReply', ...from, round: 1 },
      { type: 'requestVoteCall', ...from, isTransfer: false, lastPosition },
      { type: 'timeoutNow', ...from },
      { type: 'requestVoteReply', ...from, voteGranted: true },
      {
        type: 'appendEntriesCall',
        ...from,
        round: 1,
        commitIndex: 1,
        entries: emptyEntries(lastPosition),
      },
      { type: 'removalNotice', ...from, position: lastPosition },
    ];
    for (const message of messages) {
      expect(() => decodeRequest(codec.encode(message))).toThrow(DecodeError);
      expect(() => decodeAnswer(codec.encode(message))).toThrow(DecodeError);
    }
  });
});

describe('an invalid frame', () => {
  const key = new Uint8Array([1]);

  it.each([
    ['nothing', []],
    ['an id below 0', [-1, false, 7]],
    ['an id beyond the safe integers', [2 ** 53, false, 7]],
    ['no origin', [1, 0, 7]],
    ['an unknown kind', [1, false, 99]],
    ['a status with a field', [1, false, 7, key]],
    ['a snapshot with a field', [1, false, 8, key]],
    ['a query without its consistency', [1, false, 5, key]],
    ['a query of text', [1, false, 5, 'key', false]],
    ['a query with an additional field', [1, false, 5, key, false, 1]],
    ['a command that is text', [1, false, 1, null, 'put']],
    ['a command with an invalid request id', [1, false, 1, '', key]],
    ['the address of a member as a command', [1, false, 1, 'n4', '127.0.0.1:7104']],
    ['a new node without an id', [1, false, 9, '', '127.0.0.1:7104']],
    ['a new node with an invalid address', [1, false, 9, 'n4', 'nowhere']],
    ['a removed node that is a number', [1, false, 10, 4]],
    ['voters that are numbers', [1, false, 4, 7]],
    ['a watch from a fraction', [1, false, 3, 1.5]],
    ['a watch from below 0', [1, false, 3, -1]],
    ['a subscription to text', [1, false, 6, 'key']],
    ['a nested list', [1, false, 1, [[[]]], key]],
  ])('throws a DecodeError: %s', (_, fields) => {
    expect(() => decodeRequest(packr.pack(fields))).toThrow(DecodeError);
  });

  it('throws only DecodeErrors, and does not affect the next frame', async () => {
    const valid = encodeRequest({ id: 1, forwarded: false, request: { type: 'status' } });
    const bytes = fc.oneof(
      fc.uint8Array({ maxLength: 60 }),
      // A valid frame with some changed bytes.
      fc.tuple(requests, fc.nat(40), fc.nat(255)).map(([request, at, byte]) => {
        const frame = encodeRequest({ id: 7, forwarded: false, request }).slice();
        frame[at % frame.length] = byte;
        return frame;
      }),
    );
    await fc.assert(
      fc.property(bytes, (frame) => {
        for (const decode of [decodeStoreRequests, decodeStoreAnswer]) {
          try {
            decode(frame);
          } catch (error) {
            expect(error).toBeInstanceOf(DecodeError);
          }
        }
        expect(decodeRequest(valid)).toEqual({
          id: 1,
          forwarded: false,
          request: { type: 'status' },
        });
      }),
      { numRuns: 2000 },
    );
  });

  it('can not overflow the stack with nested lists', () => {
    const deep = new Uint8Array(1 << 20).fill(0x91);
    expect(() => decodeRequest(deep)).toThrow(DecodeError);
    const valid = encodeRequest({ id: 1, forwarded: false, request: { type: 'status' } });
    expect(decodeRequest(valid)?.id).toBe(1);
  });

  it('has a status with missing or invalid fields', () => {
    for (const text of ['', '{}', JSON.stringify({ ...status, pid: 'x' })]) {
      expect(() => decodeAnswer(packr.pack([1, 0, 8, text]))).toThrow(DecodeError);
    }
  });
});
