/** The limits in bytes of a node without `sizeOf`. */
import { describe, expect, it } from 'vitest';
import { Recorder } from '../../adapters/trace/recorder.js';
import { replay } from '../../adapters/trace/replay.js';
import { estimateSize } from '../../lib/estimate.js';
import type { Limits, RaftConfig } from '../../lib/index.js';
import { entriesOf, Node, origin } from '../../lib/index.js';
import { abc, only } from './alphabet.js';
import { ManualCluster } from './manual-cluster.js';

const large = 'x'.repeat(400_000);
const many = (count: number, command = large) => Array.from({ length: count }, () => command);

describe('the estimate', () => {
  const bytes = new Uint8Array(1000);
  const text = 'x'.repeat(1000);
  const circular: Record<string, unknown> = { text };
  circular['children'] = [{ circular }, { circular }];

  it.each<[string, unknown]>([
    ['a text', text],
    ['bytes', bytes],
    ['an ArrayBuffer', bytes.buffer],
    ['a list of numbers', Array.from({ length: 125 }, () => 0.5)],
    ['nested objects', [{ order: { lines: [{ text }] } }]],
    ['a long key', { [text]: null }],
    ['a Map', new Map([[1, bytes]])],
    ['a Set', new Set([text])],
    [
      'an instance',
      new (class Upload {
        bytes = bytes;
      })(),
    ],
    ['a circular command', circular],
    [
      'a getter that throws',
      {
        text,
        get broken(): never {
          throw new Error('broken');
        },
      },
    ],
  ])('counts the 1,000 bytes in %s', (_, command) => {
    expect(estimateSize(command)).toBeGreaterThanOrEqual(1000);
    expect(estimateSize(command)).toBeLessThan(1100);
  });

  it('leaves out what an instance refers to', () => {
    class Order {
      catalog = [text];
    }
    expect(estimateSize([new Order()])).toBeLessThan(100);
  });

  it('ends for a command without an end', () => {
    const endless = (): object => ({
      get next() {
        return endless();
      },
    });
    expect(estimateSize(endless())).toBeLessThan(1 << 20);
  });
});

describe('without sizeOf,', () => {
  /** a and b commit the commands, while c is cut off. */
  function withoutC(commands: string[], config: Partial<RaftConfig<string, string>> = {}) {
    const cluster = new ManualCluster({ batched: true }, config);
    cluster.elect('a');
    cluster.isolate('c');
    cluster.propose('a', ...commands);
    cluster.settle();
    cluster.heal();
    return cluster;
  }

  it('a returning node gets messages of 1 MiB, and 16 MiB before it has to answer', () => {
    const cluster = withoutC(many(100));
    cluster.heartbeat('a');
    cluster.deliver({ to: 'c' });
    cluster.deliver({ from: 'c' });
    const lengths = cluster.inFlight.flatMap(({ to, input }) =>
      to === 'c' && input.type === 'received' && input.message.type === 'appendEntriesCall'
        ? [input.message.entries.length]
        : [],
    );
    expect(Math.max(...lengths)).toBe(2);
    expect(lengths.reduce((sum, each) => sum + each)).toBe(Math.ceil((16 << 20) / large.length));
    cluster.settle();
    expect(cluster.commands('c')).toHaveLength(100);
  });

  it.each<[Partial<Limits>, number]>([
    [{}, 41],
    [{ trailingEntries: 90 }, 90],
    [{ trailingEntries: 90, trailingBytes: 1e6 }, 2],
  ])('the limits %j keep %i of 100 large commands after a snapshot', (limits, kept) => {
    const cluster = withoutC(many(100), { limits });
    const { appliedIndex } = cluster.node('b');
    cluster.snapshot('b', appliedIndex);
    cluster.persist('b');
    expect(appliedIndex - cluster.node('b').compactedIndex).toBe(kept);
  });

  it('no proposal is refused for its bytes, as one is with sizeOf', () => {
    const refusals = (config: Partial<RaftConfig<string, string>>) => {
      const cluster = new ManualCluster({}, { ...config, limits: { uncommittedBytes: 1 } });
      cluster.elect('a');
      return only(cluster.propose('a', 'one', 'two'), 'rejected');
    };
    expect(refusals({})).toEqual([]);
    expect(refusals({ sizeOf: (text) => text.length })).toMatchObject([{ reason: 'overloaded' }]);
  });

  it('a restarted node applies its stored log in one action', () => {
    const commands = many(10).map((command) => ({ type: 'command', command }) as const);
    const first = [
      { type: 'config', config: abc },
      { type: 'term', term: 1 },
    ] as const;
    const entries = entriesOf(origin, [...first, ...commands]);
    const node = new Node({ id: 'a', currentTerm: 1, entries, commitIndex: 12 });
    expect(node.take().filter(({ type }) => type === 'apply')).toEqual([
      { type: 'apply', entries },
    ]);
  });

  it('nodes below the limits emit the same actions as nodes that count no bytes', () => {
    const actions = (config: Partial<RaftConfig<string, string>>) => {
      const cluster = withoutC(many(500, 'x'.repeat(1000)), config);
      cluster.snapshot('a', 400);
      cluster.heartbeat('a');
      cluster.settle();
      return cluster.ids.map((id) => cluster.allActions(id));
    };
    expect(actions({})).toEqual(actions({ sizeOf: () => 0 }));
  });

  it('a replay splits messages and refuses proposals as the recorded node did', () => {
    const lines: string[] = [];
    const recorder = new Recorder({ write: (line) => lines.push(line) });
    const node = recorder.create({
      id: 'a',
      initialVoters: ['a'],
      limits: { uncommittedBytes: 1 },
    });
    const messages: unknown[] = [];
    const settle = () => {
      while (node.pending.length > 0) {
        for (const action of node.take()) {
          if (action.type === 'persist')
            node.handle({ type: 'persisted', sequence: action.sequence });
          if (action.type === 'sendMessage') messages.push(action.message);
        }
      }
    };
    settle();
    node.handle({ type: 'timedOut' });
    settle();
    node.handle({
      type: 'configProposed',
      proposal: 0,
      config: { ...node.config, nonVoters: ['b'] },
    });
    settle();
    messages.length = 0;
    for (const proposal of [1, 2]) node.handle({ type: 'proposed', proposal, commands: many(3) });
    settle();
    expect(messages).toHaveLength(3);
    const turns = [...replay([lines.join('\n')])];
    expect(turns.filter(({ isDifferent }) => isDifferent)).toEqual([]);
    expect(
      turns.flatMap(({ actions }) => actions.filter(({ type }) => type === 'accepted')),
    ).toHaveLength(3);
  });
});
