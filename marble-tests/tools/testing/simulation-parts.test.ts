/** Parts of the simulator: the checkers of operations and of stores, virtual time, diagrams. */
import { describe, expect, it } from 'vitest';
import { diagramOf } from '../../../adapters/tools/testing/simulation/violation.js';
import { Decisions, Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { OperationHistory } from '../../../adapters/tools/testing/invariants/operations.js';
import { NodeTime, VirtualTime } from '../../../adapters/tools/testing/simulation/node-time.js';
import { NodeView } from '../../../adapters/tools/testing/invariants/node-view.js';
import type { LogEntry, StorageAction } from '../../../lib/index.js';
import { entriesOf, origin } from '../../../lib/index.js';

/** An operation history, and the invariants that it found broken. */
class TestHistory {
  readonly broken: string[] = [];
  readonly operations = new OperationHistory((rule) =>
    this.broken.push(rule.slice(1, rule.indexOf(')'))),
  );

  /** A node applies command `id` at place `count` of the sequence. */
  apply(node: string, count: number, id: number, index = count, result: unknown = id): void {
    const state = { inner: null, count, chain: 100 + id };
    const at = { term: 1, index, offset: 0 };
    this.operations.onApplied(node, state, { id, at, chain: 100 + id, result });
  }

  state(count: number, id: number) {
    return { inner: null, count, chain: id === 0 ? 0 : 100 + id };
  }
}

describe('the operation history', () => {
  it('accepts a linearizable history', () => {
    const test = new TestHistory();
    const { operations } = test;
    const first = operations.begin('write', 'a');
    test.apply('a', 1, first.id);
    operations.onWritten(first, first.id);
    const [second, read] = [operations.begin('write', 'a'), operations.begin('read', 'a')];
    operations.onRead(read, test.state(1, first.id));
    test.apply('a', 2, second.id);
    test.apply('b', 1, first.id);
    test.apply('b', 2, second.id);
    operations.end(second, 'unknown');
    operations.onRestored('c', test.state(1, first.id), { term: 1, index: 1 });
    expect(test.broken).toEqual([]);
    expect(operations.isPending).toBe(false);
  });

  it('a read must show every write acknowledged before it began', () => {
    const test = new TestHistory();
    const write = test.operations.begin('write', 'a');
    const early = test.operations.begin('read', 'b');
    test.apply('a', 1, write.id);
    test.operations.onWritten(write, write.id);
    const late = test.operations.begin('read', 'b');
    test.operations.onRead(early, test.state(0, 0));
    expect(test.broken).toEqual([]);
    test.operations.onRead(late, test.state(0, 0));
    expect(test.broken).toEqual(['linearizable']);
  });

  it('a read must not be older than an acknowledged read', () => {
    const test = new TestHistory();
    const write = test.operations.begin('write', 'a');
    test.apply('a', 1, write.id);
    test.operations.onRead(test.operations.begin('read', 'a'), test.state(1, write.id));
    test.operations.onRead(test.operations.begin('read', 'b'), test.state(0, 0));
    expect(test.broken).toEqual(['linearizable']);
  });

  it('a read must show a state that existed', () => {
    const test = new TestHistory();
    const write = test.operations.begin('write', 'a');
    test.apply('a', 1, write.id);
    test.operations.onRead(test.operations.begin('read', 'a'), test.state(1, 77));
    expect(test.broken).toEqual(['linearizable']);
  });

  it('a node must apply the commands of the sequence, and only commands of clients', () => {
    const test = new TestHistory();
    const write = test.operations.begin('write', 'a');
    // Another command at the same place, a skipped place, and a command of no client.
    test.apply('a', 1, write.id);
    test.apply('b', 1, test.operations.begin('write', 'b').id);
    test.apply('b', 2, 3);
    expect(test.broken).toEqual(['4', '4', '4']);
  });

  it('E12: a command must not be applied twice', () => {
    const test = new TestHistory();
    const write = test.operations.begin('write', 'a');
    test.apply('a', 1, write.id);
    test.apply('a', 2, write.id);
    expect(test.broken).toEqual(['E12']);
  });

  it('E10: a command must be answered with its own result', () => {
    const test = new TestHistory();
    const [one, other] = [test.operations.begin('write', 'a'), test.operations.begin('write', 'a')];
    test.apply('a', 1, one.id, 1, { is: ['this'] });
    test.operations.onWritten(one, { is: ['this'] });
    expect(test.broken).toEqual([]);
    // It was not applied, and has the result of another command.
    test.operations.onWritten(other, { is: ['this'] });
    expect(test.broken).toEqual(['E10']);
  });

  it('E11: a command reported as not applied must not be applied, before or after', () => {
    const before = new TestHistory();
    const one = before.operations.begin('write', 'a');
    before.apply('a', 1, one.id);
    before.operations.end(one, 'notApplied');
    expect(before.broken).toEqual(['E11']);
    const after = new TestHistory();
    const other = after.operations.begin('write', 'a');
    after.operations.end(other, 'notApplied');
    after.apply('b', 1, other.id);
    expect(after.broken).toEqual(['E11']);
  });

  it('E4: an operation must not end twice', () => {
    const test = new TestHistory();
    const read = test.operations.begin('read', 'a');
    test.operations.end(read, 'unknown');
    test.operations.end(read, 'unknown');
    expect(test.broken).toEqual(['E4']);
  });

  it('(4) all nodes must apply the same sequence, with the same results', () => {
    const test = new TestHistory();
    const [one, other] = [test.operations.begin('write', 'a'), test.operations.begin('write', 'a')];
    test.apply('a', 1, one.id);
    test.apply('b', 1, one.id, 1, 'another result');
    expect(test.broken.splice(0)).toEqual(['4']);
    test.apply('c', 3, other.id);
    expect(test.broken).toEqual(['4']);
  });

  it('C15: a snapshot must contain exactly the commands up to its position', () => {
    const test = new TestHistory();
    const [one, other] = [test.operations.begin('write', 'a'), test.operations.begin('write', 'a')];
    test.apply('a', 1, one.id, 2);
    test.apply('a', 2, other.id, 5);
    const load = (count: number, id: number, index: number): void =>
      test.operations.onRestored('b', test.state(count, id), { term: 1, index });
    for (const index of [2, 4]) load(1, one.id, index);
    load(2, other.id, 5);
    expect(test.broken).toEqual([]);
    load(1, one.id, 1);
    load(1, one.id, 5);
    load(1, other.id, 2);
    load(3, other.id, 9);
    expect(test.broken).toEqual(['4', '4', '4', '4']);
  });

  it('D20: a membership change must be committed, after the previous one, when it is acknowledged', () => {
    const test = new TestHistory();
    const lost = test.operations.begin('change', 'a');
    test.operations.onChanged(lost, { term: 1, index: 7 }, false);
    const late = test.operations.begin('change', 'a');
    test.operations.onChanged(late, { term: 2, index: 7 }, true);
    expect(test.broken).toEqual(['D20', 'linearizable']);
  });
});

describe('the view of a node', () => {
  const command = (byte: number): LogEntry<Uint8Array> => ({
    type: 'command',
    command: Uint8Array.of(byte),
  });
  const first = entriesOf<Uint8Array>(origin, [{ type: 'term', term: 1 }, command(1)]);
  const second = entriesOf<Uint8Array>({ term: 1, index: 2 }, [command(2)]);
  const writes: StorageAction<Uint8Array, Uint8Array>[] = [
    {
      type: 'persist',
      sequence: 1,
      snapshot: null,
      hardState: { currentTerm: 1, votedFor: 'b' },
      entries: first,
    },
    { type: 'persist', sequence: 2, snapshot: null, hardState: null, entries: second },
  ];
  const found = (list: LogEntry<Uint8Array>[], votedFor: string | null = 'b', generation = 2) => ({
    generation,
    currentTerm: list.length > 0 ? 1 : 0,
    votedFor,
    snapshot: null,
    entries: entriesOf(origin, list),
  });
  const marker = { type: 'term', term: 1 } as const;

  /** A node that crashed after this many of its two writes were acknowledged. */
  function crashed(acknowledged: number): NodeView {
    const view = new NodeView('a');
    view.start(found([], null, 1));
    for (const write of writes) view.onPersist(write);
    view.onPersisted(acknowledged, () => undefined);
    return view;
  }

  it('accepts a recovered store with any number of the oldest unacknowledged writes', () => {
    for (const acknowledged of [0, 1, 2]) {
      const all = [marker, command(1), command(2)];
      expect(crashed(acknowledged).start(found(all))).toBe(true);
      expect(crashed(acknowledged).start(found(all.slice(0, 2)))).toBe(acknowledged < 2);
      expect(crashed(acknowledged).start(found([], null))).toBe(acknowledged < 1);
      expect(crashed(acknowledged).start(found(all.slice(0, 1)))).toBe(false);
    }
  });

  it('rejects a recovered store with other data or an older generation', () => {
    expect(crashed(2).start(found([marker, command(1), command(3)]))).toBe(false);
    expect(crashed(2).start(found([marker, command(1), command(2)], 'c'))).toBe(false);
    expect(crashed(2).start(found([marker, command(1), command(2)], 'b', 1))).toBe(false);
  });

  it('checks the numbers of writes', () => {
    const view = crashed(1);
    expect(view.isNext(3)).toBe(true);
    expect(view.isNext(4)).toBe(false);
    expect(view.onPersisted(3, () => undefined)).toBe(false);
  });
});

describe('virtual time', () => {
  it('runs events in order, and those of the same moment in the order of scheduling', () => {
    const time = new VirtualTime();
    const random = new Random(1);
    const delays = Array.from({ length: 500 }, () => random.below(40));
    const seen: (readonly [number, number])[] = [];
    delays.forEach((delay, at) => time.after(delay, () => seen.push([time.now, at])));
    while (time.step());
    const sorted = delays.map((delay, at) => [delay, at] as const);
    sorted.sort(([a, first], [b, second]) => a - b || first - second);
    expect(seen).toEqual(sorted);
  });

  it('does not run a cancelled event', () => {
    const time = new VirtualTime();
    const job = time.after(1, () => expect.fail('cancelled'));
    job.work = null;
    expect(time.step()).toBe(false);
    expect(time.now).toBe(0);
  });
});

describe('the clock of a node', () => {
  it('has its own rate, and does not jump when the rate changes', () => {
    const time = new VirtualTime();
    const own = new NodeTime(time);
    own.setRate(2);
    const seen: number[][] = [];
    own.schedule(() => seen.push([time.now, own.now()]), 10);
    time.step();
    own.setRate(0.5);
    own.schedule(() => seen.push([time.now, own.now()]), 10);
    time.step();
    expect(seen).toEqual([
      [5, 10],
      [25, 20],
    ]);
  });

  it('postpones the events of a pause, in order', () => {
    const time = new VirtualTime();
    const own = new NodeTime(time);
    const seen: string[] = [];
    own.schedule(() => seen.push('timer'), 2);
    time.after(1, () => own.enter(() => seen.push('message')));
    own.pause();
    while (time.step());
    expect(seen).toEqual([]);
    own.resume();
    while (time.step());
    expect(seen).toEqual(['message', 'timer']);
  });

  it('counts active timers', () => {
    const time = new VirtualTime();
    const own = new NodeTime(time);
    const first = own.schedule(() => undefined, 1);
    own.schedule(() => undefined, 2);
    expect(own.timers).toBe(2);
    first.unsubscribe();
    first.unsubscribe();
    expect(own.timers).toBe(1);
    while (time.step());
    expect(own.timers).toBe(0);
  });
});

describe('decisions', () => {
  it('inject enabled faults only, and none after the faults ended', () => {
    const decisions = new Decisions(['drop'], ['drop n1 #2'], true);
    const random = new Random(1);
    expect(decisions.happens('drop', 'n1', 1, 1, random)).toBe(true);
    expect(decisions.happens('drop', 'n1', 2, 1, random)).toBe(false);
    expect(decisions.happens('drop', 'n1', 3, 0, random)).toBe(false);
    expect(decisions.happens('crash', 'n1', 1, 1, random)).toBe(false);
    decisions.faultsEnded = true;
    expect(decisions.happens('drop', 'n1', 4, 1, random)).toBe(false);
    expect(decisions.taken).toEqual(['drop n1 #1']);
    expect(decisions.counts).toMatchObject({ drop: 1, crash: 0 });
  });
});

describe('a diagram', () => {
  const line = (timeMs: number, node: string | null, mark: string, text: string) => ({
    timeMs,
    node,
    mark,
    text,
  });
  const history = [
    line(1, 'n2', 't', 'times out'),
    line(1, 'n2', 'C', 'candidate in term 1'),
    line(2.5, 'n1', 'q', 'receives requestVoteCall'),
    line(3, null, '!', '(1) broken'),
  ];

  it('has a line for each node, a column for each event, a legend, and a text for each event', () => {
    expect(diagramOf(history)).toBe(
      [
        'from 1 to 3 ms',
        'cluster ---!',
        'n1      --q-',
        'n2      tC--',
        '',
        't times out, C candidate, q vote request received, ! violation',
        '',
        '     1.000  t  n2      times out',
        '     1.000  C  n2      candidate in term 1',
        '     2.500  q  n1      receives requestVoteCall',
        '     3.000  !  cluster (1) broken',
      ].join('\n'),
    );
  });

  it('shows the end of a long history, in parts', () => {
    const text = diagramOf(history, { events: 3, width: 2 });
    expect(text.split('\n\n').slice(0, 2)).toEqual([
      'from 1 to 2.5 ms\ncluster --\nn1      -q\nn2      C-',
      'from 3 to 3 ms\ncluster !\nn1      -\nn2      -',
    ]);
  });
});
