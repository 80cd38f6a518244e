/**
 * The contract of a state machine: it applies the log in order and once, its snapshots replace the
 * log, and every pending request ends.
 */
import type { OperatorFunction } from 'rxjs';
import { filter, firstValueFrom, ReplaySubject, Subject } from 'rxjs';
import type {
  LogEntry,
  LogPosition,
  StateMachineAction,
  StateMachineInput,
  Term,
} from '../../../lib/index.js';
import { clusterOf, entriesOf, lastPosition, origin } from '../../../lib/index.js';
import { check, checkEqual } from './check.js';

/**
 * A new state machine whose commands are numbers, and whose state is the list of applied numbers.
 */
export interface StateMachineUnderTest<Batch, Data> {
  readonly adapter: OperatorFunction<
    StateMachineAction<Batch, Data>,
    StateMachineInput<Batch, Data>
  >;
  /** The command of a log entry that carries these numbers. */
  batch(numbers: readonly number[]): Batch;
  /** The applied numbers in order, including those of a restored snapshot. */
  applied(): readonly number[];
  /** The data of a snapshot after these numbers were applied. */
  data(numbers: readonly number[]): Data;
  /** Proposes a number. */
  propose(number: number): Promise<unknown>;
  /** A linearizable read of the applied numbers. */
  read(): Promise<readonly number[]>;
}

/**
 * Registers the suite with `test` or `it` of a test runner. `setup` makes a state machine for each
 * test. It must take a snapshot after 100 entries.
 */
export function stateMachineAcceptance<Batch, Data>(
  test: (name: string, body: () => void | Promise<void>) => void,
  setup: () => StateMachineUnderTest<Batch, Data>,
): void {
  applyAcceptance(test, setup);
  requestAcceptance(test, setup);
  endAcceptance(test, setup);
}

type Test = (name: string, body: () => void | Promise<void>) => void;
type Setup<Batch, Data> = () => StateMachineUnderTest<Batch, Data>;

function applyAcceptance<Batch, Data>(test: Test, setup: Setup<Batch, Data>): void {
  test('applies each command once, in log order, and skips other entries', () => {
    const harness = new Harness(setup());
    harness.apply({ type: 'term', term: 1 }, harness.entry(1, 2), harness.entry(3));
    harness.apply({ type: 'config', config: clusterOf(['a']) }, harness.entry(4));
    checkEqual(harness.underTest.applied(), [1, 2, 3, 4], 'the log');
  });

  test('a snapshot replaces the state, and the log continues after it', () => {
    const harness = new Harness(setup());
    harness.apply({ type: 'term', term: 1 }, harness.entry(1));
    harness.restore({ index: 9, term: 2 }, harness.underTest.data([7, 8]));
    harness.apply(harness.entry(9));
    checkEqual(harness.underTest.applied(), [7, 8, 9], 'the snapshot, then the log');
  });

  test('a gap or a repeated entry ends it with an error', () => {
    for (const index of [0, 2]) {
      const harness = new Harness(setup());
      harness.apply({ type: 'term', term: 1 });
      harness.position = { index, term: 1 };
      harness.apply(harness.entry(5));
      check(
        harness.end.startsWith('error'),
        `entries behind ${index} after index 1: ${harness.end}`,
      );
      checkEqual(harness.underTest.applied(), [], 'nothing of it is applied');
    }
  });

  test('its snapshot contains what it has applied', () => {
    const harness = new Harness(setup());
    const numbers = Array.from({ length: 99 }, (_, each) => each);
    harness.apply({ type: 'term', term: 1 }, ...numbers.map((each) => harness.entry(each)));
    const taken = harness.inputs.find((input) => input.type === 'snapshotTaken');
    check(taken, 'a snapshot is due after 100 entries');
    checkEqual(taken.index, 100, 'the index of its last entry');
    const other = new Harness(setup());
    other.restore({ index: 100, term: 1 }, taken.data);
    checkEqual(other.underTest.applied(), numbers, 'another state machine restores it');
  });
}

function requestAcceptance<Batch, Data>(test: Test, setup: Setup<Batch, Data>): void {
  test('a proposal succeeds when its position is applied', async () => {
    const harness = new Harness(setup()).lead(1);
    const end = endOf(harness.underTest.propose(5));
    await harness.accept();
    harness.apply({ type: 'term', term: 1 }, harness.proposed());
    checkEqual(await end, 'done', 'the end');
    checkEqual(harness.underTest.applied(), [5], 'the state');
  });

  test('a proposal fails if an entry of another leader is applied at its index', async () => {
    const harness = new Harness(setup()).lead(1);
    const end = endOf(harness.underTest.propose(5));
    await harness.accept();
    harness.apply({ type: 'term', term: 2 }, harness.entry(6));
    checkEqual(await end, 'not done', 'the end');
    checkEqual(harness.underTest.applied(), [6], 'the state');
  });

  test('accepted proposals fail when the node loses leadership', async () => {
    const harness = new Harness(setup()).lead(1);
    const end = endOf(harness.underTest.propose(5));
    await harness.accept();
    harness.act({ type: 'roleChanged', role: 'follower', currentTerm: 2, leaderId: 'b' });
    checkEqual(await end, 'not done', 'the end');
    harness.apply({ type: 'term', term: 1 }, harness.proposed());
    checkEqual(harness.underTest.applied(), [5], 'the successor may have committed it');
  });

  test('a rejected proposal or read fails', async () => {
    const harness = new Harness(setup());
    const proposed = endOf(harness.underTest.propose(5));
    const { proposal } = await harness.input('proposed');
    harness.act({ type: 'rejected', proposal, reason: 'notLeader', leaderId: 'b' });
    const read = endOf(harness.underTest.read());
    const { reads } = await harness.input('readRequested');
    harness.act({ type: 'readRefused', reads: [reads], reason: 'notLeader', leaderId: 'b' });
    checkEqual([await proposed, await read], ['not done', 'not done'], 'the ends');
  });

  test('a read shows everything applied before it is ready', async () => {
    const harness = new Harness(setup());
    const read = harness.underTest.read();
    const { reads } = await harness.input('readRequested');
    harness.apply({ type: 'term', term: 1 }, harness.entry(1, 2));
    harness.act({ type: 'readReady', reads: [reads], index: 2 });
    checkEqual(await read, [1, 2], 'what it sees');
  });
}

function endAcceptance<Batch, Data>(test: Test, setup: Setup<Batch, Data>): void {
  const ends = {
    'completes when its actions complete': (harness: Harness<Batch, Data>): void => {
      harness.actions.complete();
      checkEqual(harness.end, 'complete', 'at once');
    },
    'passes on an error of its actions': (harness: Harness<Batch, Data>): void => {
      harness.actions.error(new Error('lost'));
      checkEqual(harness.end, 'error: lost', 'at once');
    },
    'unsubscribing is a crash': (harness: Harness<Batch, Data>): void => {
      harness.subscription.unsubscribe();
      checkEqual(harness.end, '', 'no more outputs');
    },
  };
  for (const [name, finish] of Object.entries(ends)) {
    test(`${name}, and every pending request ends`, async () => {
      const harness = new Harness(setup()).lead(1);
      const accepted = endOf(harness.underTest.propose(5));
      await harness.accept();
      const read = endOf(harness.underTest.read());
      await harness.input('readRequested');
      harness.apply({ type: 'term', term: 1 });
      const gathering = endOf(harness.underTest.propose(6));
      finish(harness);
      const count = harness.inputs.length;
      const late = endOf(harness.underTest.propose(7));
      const all = [await accepted, await read, await gathering, await late];
      checkEqual(all, Array(4).fill('not done'), 'the ends');
      checkEqual(harness.inputs.length, count, 'no more inputs for the core');
    });
  }

  test('a second subscription fails', () => {
    const underTest = setup();
    new Harness(underTest);
    const second = new Harness(underTest);
    check(second.end.startsWith('error'), 'the second one ends');
  });
}

async function endOf(promise: Promise<unknown>): Promise<'done' | 'not done'> {
  return promise.then(
    () => 'done',
    () => 'not done',
  );
}

type InputOf<Type, Batch, Data> = Extract<StateMachineInput<Batch, Data>, { readonly type: Type }>;

/** A state machine, with the test in the role of the core. */
class Harness<Batch, Data> {
  readonly actions = new Subject<StateMachineAction<Batch, Data>>();
  readonly inputs: StateMachineInput<Batch, Data>[] = [];
  readonly subscription;
  position: LogPosition = origin;
  end = '';
  private readonly input$ = new ReplaySubject<StateMachineInput<Batch, Data>>(Infinity);
  private term: Term = 0;

  constructor(readonly underTest: StateMachineUnderTest<Batch, Data>) {
    this.subscription = underTest.adapter(this.actions).subscribe({
      next: (input) => {
        this.inputs.push(input);
        this.input$.next(input);
      },
      error: (error: unknown) => (this.end = String(error).replace(/^\w*Error/, 'error')),
      complete: () => (this.end = 'complete'),
    });
  }

  act(action: StateMachineAction<Batch, Data>): void {
    this.actions.next(action);
  }

  lead(term: Term): this {
    this.term = term;
    this.act({ type: 'roleChanged', role: 'leader', currentTerm: term, leaderId: 'a' });
    return this;
  }

  entry(...numbers: readonly number[]): LogEntry<Batch> {
    return { type: 'command', command: this.underTest.batch(numbers) };
  }

  /** Appends and applies entries. */
  apply(...list: readonly LogEntry<Batch>[]): void {
    const entries = entriesOf(this.position, list);
    this.position = lastPosition(entries);
    this.act({ type: 'apply', entries });
  }

  restore(position: LogPosition, data: Data): void {
    this.position = position;
    this.act({ type: 'restore', snapshot: { position, config: clusterOf(['a']), data } });
  }

  /** The first input of a type that the state machine has sent or will send to the core. */
  async input<Type extends StateMachineInput['type']>(
    type: Type,
  ): Promise<InputOf<Type, Batch, Data>> {
    const isOfType = (input: StateMachineInput<Batch, Data>): input is InputOf<Type, Batch, Data> =>
      input.type === type;
    return firstValueFrom(this.input$.pipe(filter(isOfType)));
  }

  /** Accepts the first proposal at the position after the entry that begins the term. */
  async accept(): Promise<void> {
    const { proposal, commands } = await this.input('proposed');
    checkEqual(commands.length, 1, 'one entry carries the commands of a turn');
    const firstPosition = { index: 2, term: this.term };
    this.act({ type: 'accepted', proposal, firstPosition });
  }

  /** The entry that was proposed first. */
  proposed(): LogEntry<Batch> {
    const input = this.inputs.find((each) => each.type === 'proposed');
    check(input, 'nothing is proposed');
    const [command] = input.commands;
    return { type: 'command', command: command as Batch };
  }
}
