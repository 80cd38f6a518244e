/**
 * Draws reducers and commands, with restarts, snapshots and changes of the leader. Each run ends
 * with equal states, a refusal, or an ended node. A correct reducer is never refused.
 */
import { randomUUID } from 'node:crypto';
import { createNextState as produce, createSlice } from '@reduxjs/toolkit';
import * as fc from 'fast-check';
import { isKeyed, OrderedMap } from 'immutable';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { fromRedux } from '../../adapters/node/reducer/from-redux.js';
import { seed, sized } from '../search.js';
import type { Level } from '../clusters/reducer-nodes.js';
import { levels } from '../clusters/reducer-nodes.js';
import { pass } from '../stepped-time.js';
import type { Program } from './group.js';
import { Group, ids, withFakeTimers } from './group.js';

withFakeTimers();

interface Payment {
  readonly type: 'pay' | 'special';
  readonly key: string;
  readonly cents: number;
  readonly extra?: unknown;
}

type Accounts = Record<string, { cents: number; note?: unknown }>;
type Bank = Program<unknown, Payment>;

function sumOf(before: number | undefined, { cents }: Payment): number {
  if ((before ?? 0) + cents < 0) throw new RangeError('not enough');
  return (before ?? 0) + cents;
}

const bank = <State>(
  initialState: State,
  next: (state: State, payment: Payment) => State,
): Bank => ({
  initialState,
  reducer: (state, payment) => ({ state: next(state as State, payment), result: null }),
});

/** `special` makes the note of a special payment. */
const plain = (special: (accounts: Accounts, payment: Payment) => unknown = () => null): Bank =>
  bank<Accounts>({}, (accounts, payment) => {
    const note = payment.type === 'special' ? special(accounts, payment) : null;
    return {
      ...accounts,
      [payment.key]: { cents: sumOf(accounts[payment.key]?.cents, payment), note },
    };
  });

const add = (draft: Accounts, payment: Payment): void => {
  const account = (draft[payment.key] ??= { cents: 0 });
  account.cents = sumOf(account.cents, payment);
};

const schema = z.object({ type: z.enum(['pay', 'special']), key: z.string(), cents: z.int() });

const correct: Record<string, () => Bank> = {
  plain,
  timed: () => plain(() => Number.isNaN(performance.now() - Date.now())),
  immer: () =>
    bank<Accounts>({}, (state, payment) => produce(state, (draft) => add(draft, payment))),
  redux: () => {
    const pay = (draft: Accounts, action: object): void => add(draft, action as Payment);
    const slice = createSlice({
      name: 'bank',
      initialState: {},
      reducers: {},
      extraReducers: (builder) => void builder.addCase('pay', pay).addCase('special', pay),
    });
    return fromRedux(slice) as unknown as Bank;
  },
  zod: () => plain((_, payment) => z.array(schema).parse([payment])),
  immutable: () =>
    bank(OrderedMap<string, { cents: number }>(), (accounts, payment) =>
      accounts.update(payment.key, (account) => ({ cents: sumOf(account?.cents, payment) })),
    ),
};

/** What the reducer makes of values that a network may change. */
function show(value: unknown): string {
  const [one, other] = Array.isArray(value) ? (value as unknown[]) : [0, 1];
  return [String(value), Object.is(value, -0), one === other].join();
}

const faulty: Record<string, () => Bank> = {
  clock: () => plain(() => new Date().toISOString()),
  chance: () => plain(() => Math.random() < 0.5),
  id: () => plain(() => randomUUID()),
  values: () => plain((_, { extra }) => show(extra)),
  dictionary: () =>
    plain((accounts, { key }) => {
      const before = Object(accounts[key]?.note) as object;
      return Object.assign(Object.create(null) as object, { had: 'toString' in before });
    }),
  'in place': () =>
    plain((accounts) => {
      for (const account of Object.values(accounts)) account.cents += 1;
    }),
  'in place in a collection': () =>
    bank(OrderedMap<string, { cents: number }>(), (accounts, payment) => {
      if (payment.type === 'special') for (const account of accounts.values()) account.cents += 1;
      return accounts.update(payment.key, (account) => ({ cents: sumOf(account?.cents, payment) }));
    }),
};

/** What a restarted node may run instead of the program. */
const edits: Record<string, (program: Bank) => Partial<Bank>> = {
  none: () => ({}),
  old: ({ reducer }) => ({
    reducer: (state, payment, at) => {
      if (payment.type === 'special') throw new Error('unknown command');
      return reducer(state, payment, at);
    },
  }),
};

const shared = { city: 'Oslo' };
const extras = [
  () => Buffer.from('hi'),
  () => -0,
  () => [shared, shared],
  () => new Map(),
  () => 7,
];

const stepsOf = (isFaulty: boolean) => {
  const payment = fc.record({
    type: fc.constantFrom('pay' as const, 'special' as const),
    key: fc.constantFrom('ann', 'bob'),
    cents: fc.integer({ min: -20, max: 30 }),
    extra: isFaulty ? fc.constantFrom(...extras).map((make) => make()) : fc.constant(null),
  });
  const edit = fc.constantFrom(...(isFaulty ? Object.keys(edits) : ['none']));
  const restart = fc.record({ restart: fc.constantFrom('leader', ...ids), edit });
  const pay = fc.record({ payments: fc.array(payment, { minLength: 1, maxLength: 6 }) });
  return fc.array(fc.oneof({ weight: 3, arbitrary: pay }, restart), {
    minLength: 4,
    maxLength: 14,
  });
};

type Steps = ReturnType<typeof stepsOf> extends fc.Arbitrary<infer Drawn> ? Drawn : never;

const accountsOf = (state: unknown): Accounts =>
  isKeyed(state) ? (state.toObject() as Accounts) : (state as Accounts);
const centsOf = (state: unknown): string =>
  ['ann', 'bob'].map((key) => accountsOf(state)[key]?.cents ?? 0).join();

/** Returns the errors of the commands and of the nodes. */
async function run(level: Level, program: Bank, entries: number, steps: Steps): Promise<Error[]> {
  const group = new Group(level, { ...program, snapshotEvery: { entries } });
  const errors: Error[] = [];
  const model = { ann: { cents: 0 }, bob: { cents: 0 } } as Accounts;
  const real = new Set([centsOf(model)]);
  const members = new Set(group.members.values());
  await group.leader();
  await pass(200);
  for (const step of steps) {
    if ('restart' in step) {
      const id = step.restart === 'leader' ? ((await group.leader()) ?? 'a') : step.restart;
      // With two old nodes, the outcome of a command could be unknown.
      const edit = edits[id === 'c' ? step.edit : 'none']?.(program);
      members.add(await group.restart(id, edit));
      continue;
    }
    for (const [at, outcome] of (await group.send(...step.payments)).entries()) {
      if (outcome instanceof Error) errors.push(outcome);
      else add(model, step.payments[at] as Payment);
      real.add(centsOf(model));
    }
  }
  await group.stop(...ids);
  for (const id of ids) members.add(group.start(id));
  await pass(3000);
  const [first, ...others] = ids.map((id) => group.of(id).shown.at(-1));
  expect(ids.map((id) => group.of(id).run.error)).toEqual(ids.map(() => undefined));
  expect(centsOf(first)).toBe(centsOf(model));
  for (const other of others) expect(accountsOf(other)).toStrictEqual(accountsOf(first));
  for (const { shown } of members)
    expect([...real]).toEqual(expect.arrayContaining(shown.map(centsOf)));
  await group.stop(...ids);
  return [...errors, ...[...members].flatMap((member) => member.run.error ?? [])];
}

describe.each(levels)('on %s', (level) => {
  const entries = fc.constantFrom(3, 7, 1000);
  const options = { seed, endOnFailure: true, numRuns: sized({ gate: 4, campaign: 60 }) };

  it.each(Object.entries(correct))('a correct reducer is never refused: %s', async (_, make) => {
    const property = fc.property(entries, stepsOf(false), async (every, steps) => {
      for (const { message } of await run(level, make(), every, steps)) {
        expect(message).toBe('the reducer threw: not enough');
      }
    });
    await fc.assert(property, options);
  });

  it.each(Object.entries(faulty))('a faulty one never makes nodes differ: %s', async (_, make) => {
    let errors = 0;
    const property = fc.property(entries, stepsOf(true), async (every, steps) => {
      for (const error of await run(level, make(), every, steps)) {
        expect(['CommandFailed', 'NotApplied', 'StateDiffers', 'ReplayDiffers']).toContain(
          error.name,
        );
        if (!error.message.includes('not enough')) errors += 1;
      }
    });
    await fc.assert(property, options);
    expect(errors).toBeGreaterThan(0);
  });
});
