/** A reducer in the style of Redux, whose state has a field named `state`. */
import { describe, expect, it } from 'vitest';
import { withEffects } from '../../adapters/node/recipes/effects.js';
import { slices } from '../../adapters/node/recipes/slices.js';
import { codecsOf } from '../../adapters/node/reducer/codecs.js';
import { ReducerMachine } from '../../adapters/node/reducer/machine.js';

const at = { term: 1, index: 1, offset: 0 };
const codecs = codecsOf();
const returning = (initialState: unknown, outcome: object) => ({
  initialState,
  reducer: () => outcome as { state: unknown; result: unknown },
});

describe.each<[string, (slice: ReturnType<typeof returning>) => unknown]>([
  [
    'a replica',
    (slice) => {
      const application = new ReducerMachine(slice, codecs);
      application.apply(codecs.commands.encode(1), at);
      return application.state;
    },
  ],
  [
    'slices',
    (slice) => {
      const { reducer, initialState } = slices({ slice });
      return reducer(initialState, { slice: 'slice', command: 1 }, at).state.slice;
    },
  ],
  [
    'withEffects',
    (slice) => {
      const { reducer, initialState } = withEffects(slice, () => false);
      return reducer(initialState, { type: 'do', command: 1 }, at).state.state;
    },
  ],
])('%s', (_, next) => {
  // prettier-ignore
  it.each<[object, object]>([
    [{ state: 'open', seats: [] }, { state: 'open', seats: [1] }],
    [{ state: 'open' }, { state: 'closed' }],
    [{ state: null, id: 1 }, { state: { step: 1 }, id: 1 }],
    [{ state: 'running', id: 1 }, { state: 'done', result: 5, id: 1 }],
    [{ city: 'Reno' }, { city: 'Reno', state: 'NV' }],
  ])('from %j, refuses the bare state %j', (before, outcome) => {
    expect(() => next(returning(before, outcome))).toThrow('not the next state itself');
  });

  // prettier-ignore
  it.each<[unknown, Record<string, unknown>]>([
    [1, { state: 2 }],
    [1, { state: 2, result: 2, events: [] }],
    [{ state: 'open' }, { state: { state: 'closed' } }],
    [{ state: 'open' }, { state: null }],
    [{ state: 'open' }, { state: {} }],
    [{ state: 'running', result: 1 }, { state: 'idle', result: 1 }],
    [{ state: 'open', id: 1 }, { state: { state: 'closed' }, result: 1, id: 1 }],
    [{ error: 'late' }, { state: {}, error: null }],
  ])('from %j, accepts the outcome %j', (before, outcome) => {
    expect(next(returning(before, outcome))).toEqual(outcome['state']);
  });
});
