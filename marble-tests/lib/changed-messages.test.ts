/** Messages that a transport has changed on their way. */
import { of } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { traced } from '../../adapters/trace/trace.js';
import type { Action, Input, RaftConfig } from '../../lib/index.js';
import { clusterOf, entriesOf, Node, ofType, raft } from '../../lib/index.js';

const config = { id: 'a', initialVoters: ['a', 'b', 'c'] };
const position = { term: 0, index: 1 };
const head = { from: 'b', term: 1 };
const asJson = <T>(value: T) => JSON.parse(JSON.stringify(value)) as T;
const received = (message: unknown) => ({ type: 'received', message });

const callWith = (command: unknown) => ({
  ...head,
  type: 'appendEntriesCall',
  round: 1,
  commitIndex: 0,
  entries: entriesOf(position, [
    { type: 'term', term: 1 },
    { type: 'command', command },
    { type: 'config', config: clusterOf(['a', 'b']) },
  ]),
});

function actionsAfter(input: unknown, more: Partial<RaftConfig<never>> = {}): Action[] {
  const node = new Node({ ...config, ...more });
  node.take();
  node.handle(input as Input<never>);
  return node.take();
}

/** Each copy of `value` that has `other` in place of itself or of one part. */
function* replacements(value: unknown, other: unknown): Generator {
  yield other;
  if (typeof value !== 'object' || value === null) return;
  for (const [key, part] of Object.entries(value)) {
    for (const changed of replacements(part, other)) {
      yield Object.assign(structuredClone(value), { [key]: changed });
    }
  }
}

const dropped = [{ type: 'dropped', from: 'b', reason: 'invalid' }];
const call = callWith('x');
const reply = { ...head, type: 'appendEntriesReply', round: 0, lastPosition: position };
const withEntries = (change: object) => ({ ...call, entries: { ...call.entries, ...change } });

describe('a changed message', () => {
  it.each([
    ['an unknown type', { ...head, type: 'APPEND' }],
    ['a flag as text', { ...head, type: 'requestVoteReply', voteGranted: 'false' }],
    ['a number as text', { ...reply, priority: '1' }],
    ['no position', { ...head, type: 'requestVoteCall' }],
    ['a list left out', withEntries({ configs: undefined })],
    ['a list as an object', withEntries({ commands: { 1: 'x', length: 3 } })],
    ['a command at a no-op entry', withEntries({ commands: ['x', null, null] })],
    ['no voters', withEntries({ configs: [{ index: 4, config: clusterOf([]) }] })],
  ])('is dropped, without another effect: %s', (_, message) => {
    expect(actionsAfter(received(message))).toEqual(dropped);
  });

  it.each([(bytes: Uint8Array) => bytes.length, (bytes: Uint8Array) => bytes.buffer.byteLength])(
    'is dropped if JSON has made objects of bytes, and sizeOf shows it: %s',
    (sizeOf) => {
      const input = received(callWith(Uint8Array.of(1)));
      expect(actionsAfter(input, { sizeOf })).not.toContainEqual(dropped[0]);
      expect(actionsAfter(asJson(input), { sizeOf })).toEqual(dropped);
    },
  );

  it('is not assumed for a command to which sizeOf gives no size', () => {
    const actions = actionsAfter(received(callWith({ by: 1 })), { sizeOf: () => NaN });
    expect(actions.map(({ type }) => type)).toContain('persist');
  });

  it('is dropped without a sender if it is still text', () => {
    expect(actionsAfter(received(JSON.stringify(call)))).toEqual([{ ...dropped[0], from: null }]);
  });

  it('never ends a node, whichever part is replaced', () => {
    const snapshot = { position: { term: 1, index: 9 }, config: clusterOf(['b']), data: 1 };
    const messages = [
      call,
      { ...reply, refused: false, generation: 1, priority: 1 },
      { ...head, type: 'preVoteCall', round: 1, lastPosition: position },
      { ...head, type: 'preVoteReply', round: 1 },
      { ...head, type: 'requestVoteCall', isTransfer: true, lastPosition: position },
      { ...head, type: 'requestVoteReply', voteGranted: true },
      { ...head, type: 'removalNotice', position },
      { ...head, type: 'timeoutNow' },
    ];
    const inputs = [undefined, null, '', '1', 1.5, true, [], {}].flatMap((other) => [
      ...messages.flatMap((message) => [...replacements(message, other)].map(received)),
      ...[...replacements({ ...head, snapshot }, other)].map((fields) => ({
        ...(fields as object),
        type: 'snapshotReceived',
      })),
    ]);
    const errors: unknown[] = [];
    let drops = 0;
    for (const input of inputs) {
      const core = traced(raft(config), { ...config, write: () => undefined, now: () => 0 });
      of(input as Input)
        .pipe(core, ofType('dropped'))
        .subscribe({ next: () => (drops += 1), error: () => errors.push(input) });
    }
    expect(errors).toEqual([]);
    expect(drops).toBeGreaterThan(inputs.length * 0.9);
  });
});

describe('null in place of undefined, where an entry is no command', () => {
  it.each(['x', null])('has the effect of the original message, beside the command %s', (each) => {
    const input = received(callWith(each));
    expect(actionsAfter(asJson(input))).toStrictEqual(actionsAfter(input));
  });

  it('is restored in a recovered log, too', () => {
    const snapshot = { position, config: clusterOf(['a']), data: 0 };
    const { log } = new Node({ id: 'a', currentTerm: 1, snapshot, entries: asJson(call.entries) });
    expect(log.slice(1, 4)).toStrictEqual(call.entries);
  });
});
