/**
 * The contract of a network: messages and snapshots arrive unchanged or not at all, each snapshot
 * transfer ends exactly once, and a failure of a peer never ends the node.
 */
import type { OperatorFunction, Subscription } from 'rxjs';
import { Subject } from 'rxjs';
import type {
  Message,
  NetworkAction,
  NetworkInput,
  NodeId,
  Snapshot,
  Term,
} from '../../../lib/index.js';
import { clusterOf, entriesOf, origin } from '../../../lib/index.js';
import { check, checkEqual } from './check.js';

/** A new network with the nodes `a`, `b` and `c`, and `nowhere`, which never listens. */
export interface NetworkUnderTest<C, S> {
  /** The adapter of a node. Called again when the node restarts. */
  adapter(id: NodeId): OperatorFunction<NetworkAction<C, S>, NetworkInput<C, S>>;
  /** A command, and the data of a snapshot: new values, different for different numbers. */
  command(number: number): C;
  data(number: number): S;
  /**
   * How many resources all nodes hold: connections, timers, table entries. Default: not checked.
   */
  held?(): number;
  close?(): void | Promise<void>;
}

type Test = (name: string, body: () => void | Promise<void>) => void;
type Setup<C, S> = () => NetworkUnderTest<C, S> | Promise<NetworkUnderTest<C, S>>;
type Body<C, S> = (harness: Harness<C, S>) => Promise<void>;

/**
 * Registers the suite with `test` or `it` of a test runner. `setup` makes a network for each test.
 */
export function networkAcceptance<C, S>(test: Test, setup: Setup<C, S>): void {
  const on = (name: string, body: Body<C, S>): void =>
    test(name, async () => {
      const harness = new Harness(await setup());
      try {
        await body(harness);
      } finally {
        await harness.close();
      }
    });
  messageAcceptance(on);
  snapshotAcceptance(on);
  endAcceptance(on);
}

function messageAcceptance<C, S>(on: (name: string, body: Body<C, S>) => void): void {
  for (const [name, header] of [
    ['every kind of message arrives unchanged', {}],
    ['every kind of message keeps its clusterId', { clusterId: 2 ** 52 - 1 }],
  ] as const) {
    on(name, async (harness) => {
      const [a, b] = [harness.start('a'), harness.start('b')];
      for (const message of harness.everyKind('a').map((each) => ({ ...each, ...header }))) {
        await harness.until(() => {
          a.act({ type: 'sendMessage', to: 'b', message });
          return b.messages().some(({ type }) => type === message.type);
        }, `${message.type} arrives`);
        const received = b.messages().filter(({ type }) => type === message.type);
        for (const each of received) checkEqual(each, message, message.type);
      }
      checkEqual(a.inputs, [], 'the sender receives nothing');
    });
  }

  on('a call arrives with its own triedAfter, or without one', async (harness) => {
    const [a, b] = [harness.start('a'), harness.start('b')];
    for (const marks of [{ triedAfter: 0, initialDigest: 2 ** 32 - 1 }, { triedAfter: 4 }, {}]) {
      const plain = harness.append('a', 1);
      const message = { ...plain, ...marks };
      const find = () => b.messages().find((each) => 'round' in each && each.round === plain.round);
      await harness.until(() => {
        a.act({ type: 'sendMessage', to: 'b', message });
        return find() !== undefined;
      }, 'the call arrives');
      const received = find() as typeof plain;
      checkEqual(received, 'triedAfter' in received ? message : plain, 'the call');
    }
  });

  on('a broadcast reaches every receiver, each with a copy of its own', async (harness) => {
    const [a, b, c] = [harness.start('a'), harness.start('b'), harness.start('c')];
    const message = harness.append('a', 1);
    await harness.until(() => {
      a.act({ type: 'broadcastMessage', to: ['b', 'c'], message });
      return b.messages().length > 0 && c.messages().length > 0;
    }, 'both receive it');
    const [atB, atC] = [b.messages()[0], c.messages()[0]];
    checkEqual(atB, message, 'at b');
    checkEqual(atC, message, 'at c');
    for (const [one, other] of [
      [atB, message] as const,
      [atC, message] as const,
      [atB, atC] as const,
    ]) {
      check(one !== other, 'a separate message');
      const [first, second] = [commandsOf(one), commandsOf(other)];
      check(first && first !== second, 'a separate list of commands');
      check(typeof first[1] !== 'object' || first[1] !== second?.[1], 'separate commands');
    }
  });

  on('peers send in both directions at once', async (harness) => {
    const [a, b] = [harness.start('a'), harness.start('b')];
    await harness.until(() => {
      a.act({ type: 'sendMessage', to: 'b', message: harness.append('a', 1) });
      b.act({ type: 'sendMessage', to: 'a', message: harness.append('b', 1) });
      return a.messages().length > 0 && b.messages().length > 0;
    }, 'both receive one');
    checkEqual(a.messages()[0]?.from, 'b', 'at a');
    checkEqual(b.messages()[0]?.from, 'a', 'at b');
  });

  on('messages to an unreachable peer are lost, without other effects', async (harness) => {
    const [a, b] = [harness.start('a'), harness.start('b')];
    await harness.until(() => {
      a.act({ type: 'sendMessage', to: 'nowhere', message: harness.append('a', 1) });
      a.act({ type: 'broadcastMessage', to: ['nowhere', 'b'], message: harness.append('a', 2) });
      return b.messages().length > 0;
    }, 'b receives it');
    checkEqual(a.end, 'none', 'a still runs');
  });
}

function snapshotAcceptance<C, S>(on: (name: string, body: Body<C, S>) => void): void {
  on('a snapshot arrives complete, and its transfer ends once', async (harness) => {
    const [a, b] = [harness.start('a'), harness.start('b')];
    const snapshot = harness.snapshot(1);
    await harness.transfer(a, b, 7, snapshot);
    const expected = { type: 'snapshotReceived', from: 'a', term: 7, snapshot };
    checkEqual(b.inputs, [expected], 'at b');
    checkEqual(a.inputs, [{ type: 'snapshotSent', to: 'b' }], 'at a');
  });

  on('a second snapshot for the same peer is ignored while a transfer runs', async (harness) => {
    const [a, b] = [harness.start('a'), harness.start('b')];
    for (const number of [1, 2, 3]) {
      a.act({ type: 'installSnapshot', to: 'b', term: 1, snapshot: harness.snapshot(number) });
    }
    await harness.until(() => a.inputs.length > 0 && b.inputs.length > 0, 'the first is over');
    const before = a.inputs.length;
    await harness.transfer(a, b, 1, harness.snapshot(4));
    checkEqual(a.inputs.length, before + 1, 'another one can follow');
    checkEqual(b.inputs.length, a.inputs.length, 'as many as arrived');
    check(
      b.inputs.every(({ type }) => type === 'snapshotReceived'),
      'nothing else',
    );
  });

  on('transfers to two peers run at the same time', async (harness) => {
    const [a, b, c] = [harness.start('a'), harness.start('b'), harness.start('c')];
    for (const to of ['b', 'c']) {
      a.act({ type: 'installSnapshot', to, term: 1, snapshot: harness.snapshot(1) });
    }
    await harness.until(() => a.inputs.length === 2, 'both are over');
    checkEqual([b.inputs.length, c.inputs.length], [1, 1], 'both arrived');
  });

  on('a transfer to an unreachable peer ends, once', async (harness) => {
    const a = harness.start('a');
    a.act({ type: 'installSnapshot', to: 'nowhere', term: 1, snapshot: harness.snapshot(1) });
    await harness.until(() => a.inputs.length > 0, 'it is over');
    checkEqual(a.inputs, [{ type: 'snapshotSent', to: 'nowhere' }], 'at a');
    checkEqual(a.end, 'none', 'a still runs');
  });
}

function endAcceptance<C, S>(on: (name: string, body: Body<C, S>) => void): void {
  on('completes when its actions complete', async (harness) => {
    const [a, b] = [harness.start('a'), harness.start('b')];
    await harness.delivers(a, b);
    a.act({ type: 'sendMessage', to: 'nowhere', message: harness.append('a', 1) });
    a.act({ type: 'installSnapshot', to: 'nowhere', term: 1, snapshot: harness.snapshot(1) });
    a.complete();
    await harness.until(() => a.end === 'complete', 'a completes');
    const received = a.inputs.length;
    b.act({ type: 'sendMessage', to: 'a', message: harness.append('b', 1) });
    await harness.delivers(b, harness.start('c'));
    checkEqual(a.inputs.length, received, 'a receives nothing more');
    checkEqual(b.end, 'none', 'b still runs');
  });

  on('completes when there were no actions', async (harness) => {
    const a = harness.start('a');
    a.complete();
    await harness.until(() => a.end === 'complete', 'a completes');
  });

  on('passes on an error of its actions', async (harness) => {
    const a = harness.start('a');
    a.fail(new Error('of the core'));
    await harness.until(() => a.end === 'error', 'a errors');
  });

  on('unsubscribing releases everything, and the node can restart', async (harness) => {
    const [a, b] = [harness.start('a'), harness.start('b')];
    await harness.delivers(a, b);
    await harness.delivers(b, a);
    b.crash();
    const received = b.inputs.length;
    a.act({ type: 'sendMessage', to: 'b', message: harness.append('a', 1) });
    const again = harness.start('b');
    await harness.delivers(a, again);
    await harness.delivers(again, a);
    checkEqual([b.inputs.length, b.end], [received, 'none'], 'the crashed run has no more outputs');
    checkEqual(a.end, 'none', 'a still runs');
    a.crash();
    again.crash();
    await harness.until(() => (harness.underTest.held?.() ?? 0) === 0, 'no resource is held');
  });
}

/** One run of a node: its inputs, and how it ended. */
class Run<C, S> {
  readonly inputs: NetworkInput<C, S>[] = [];
  end: 'none' | 'complete' | 'error' = 'none';
  private readonly action$ = new Subject<NetworkAction<C, S>>();
  private readonly subscription: Subscription;

  constructor(
    readonly id: NodeId,
    adapter: OperatorFunction<NetworkAction<C, S>, NetworkInput<C, S>>,
  ) {
    this.subscription = this.action$.pipe(adapter).subscribe({
      next: (input) => this.inputs.push(input),
      error: () => (this.end = 'error'),
      complete: () => (this.end = 'complete'),
    });
  }

  act(action: NetworkAction<C, S>): void {
    this.action$.next(action);
  }

  complete(): void {
    this.action$.complete();
  }

  fail(error: Error): void {
    this.action$.error(error);
  }

  crash(): void {
    this.subscription.unsubscribe();
  }

  messages(): Message<C>[] {
    return this.inputs.flatMap((input) => (input.type === 'received' ? [input.message] : []));
  }
}

class Harness<C, S> {
  private readonly runs: Run<C, S>[] = [];
  private round = 0;

  constructor(readonly underTest: NetworkUnderTest<C, S>) {}

  start(id: NodeId): Run<C, S> {
    const run = new Run(id, this.underTest.adapter(id));
    this.runs.push(run);
    return run;
  }

  async close(): Promise<void> {
    for (const run of this.runs) run.crash();
    await this.underTest.close?.();
  }

  /** Retries for ten seconds, because a network may lose messages. */
  async until(condition: () => boolean, message: string): Promise<void> {
    for (let tries = 0; tries < 1000; tries += 1) {
      if (condition()) return;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
    throw new Error(`timeout after ten seconds: ${message}`);
  }

  /** Waits until `to` has received a new message from `from`. */
  async delivers(from: Run<C, S>, to: Run<C, S>): Promise<void> {
    const message = this.append(from.id, 1);
    await this.until(() => {
      from.act({ type: 'sendMessage', to: to.id, message });
      return to.messages().some((each) => 'round' in each && each.round === message.round);
    }, `${to.id} receives a message from ${from.id}`);
  }

  async transfer(from: Run<C, S>, to: Run<C, S>, term: Term, snapshot: Snapshot<S>): Promise<void> {
    const [sent, received] = [from.inputs.length, to.inputs.length];
    from.act({ type: 'installSnapshot', to: to.id, term, snapshot });
    await this.until(() => from.inputs.length > sent, 'the transfer is over');
    check(to.inputs.length > received, 'and has arrived by then');
  }

  append(from: NodeId, number: number): Extract<Message<C>, { type: 'appendEntriesCall' }> {
    const { underTest } = this;
    const entries = entriesOf<C>({ term: 2, index: 3 }, [
      { type: 'term', term: 3 },
      { type: 'command', command: underTest.command(number) },
      { type: 'config', config: clusterOf(['a', 'b', 'c']) },
      { type: 'command', command: underTest.command(number + 1) },
    ]);
    const round = (this.round += 1);
    return { type: 'appendEntriesCall', from, term: 4, round, commitIndex: 3, entries };
  }

  everyKind(from: NodeId): Message<C>[] {
    const term = 2 ** 53 - 1;
    const [position, generation] = [{ term: 5, index: 2 ** 40 }, 9];
    const voters = ['a', 'b'];
    const reply = {
      type: 'appendEntriesReply',
      from,
      term,
      round: 6,
      generation,
      priority: 2,
    } as const;
    return [
      { type: 'preVoteCall', from, term, round: 5, lastPosition: position },
      { type: 'preVoteReply', from, term, round: 5, isCopy: true },
      { type: 'requestVoteCall', from, term, isTransfer: true, lastPosition: position },
      { type: 'requestVoteReply', from, term, voteGranted: true, isCopy: true },
      { type: 'removalNotice', from, term, position },
      { type: 'exclusionNotice', from, term, reason: 'emptied', voters, lastPosition: position },
      { type: 'timeoutNow', from, term },
      { ...reply, refused: false, lastPosition: origin },
      this.append(from, 1),
    ];
  }

  snapshot(number: number): Snapshot<S> {
    const config = { voters: ['a', 'b'], newVoters: ['b', 'c'], nonVoters: ['d'] };
    return { position: { term: 2, index: number }, config, data: this.underTest.data(number) };
  }
}

function commandsOf(message: Message | undefined): readonly unknown[] | null {
  return message?.type === 'appendEntriesCall' ? message.entries.commands : null;
}
