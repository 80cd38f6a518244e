/** Names the part of a node that is not an operator, and says what to pass instead. */
import type { Observable, OperatorFunction } from 'rxjs';

const examples = {
  core: 'raft(config)',
  clock: 'clock()',
  storage: 'store.storage',
  network: 'channelNetwork(options) or memoryNetwork().node(id)',
  stateMachine: 'stateMachine(options).adapter',
};

/** Throws a TypeError unless it is a function. Its result does so unless it gets an Observable. */
export function checkedOperator<A, B>(
  name: keyof typeof examples,
  operator: OperatorFunction<A, B>,
): OperatorFunction<A, B> {
  const wrong = (fault: string, options?: ErrorOptions): TypeError =>
    new TypeError(`${name} must be an operator such as ${examples[name]}, but ${fault}`, options);
  if (typeof operator !== 'function') throw wrong(`it is ${kindOf(operator)}`);
  return (source$) => {
    let result$: Observable<B>;
    try {
      result$ = operator(source$);
    } catch (cause) {
      // A factory that was not called takes the stream for its options.
      throw cause instanceof TypeError ? wrong(`it throws "${cause.message}"`, { cause }) : cause;
    }
    if (typeof result$?.subscribe === 'function') return result$;
    throw wrong(`its result is ${kindOf(result$)}`);
  };
}

function kindOf(value: unknown): string {
  if (value === undefined || value === null) return 'missing';
  if (typeof value === 'function') return 'a function: call it first';
  if (typeof value !== 'object') return `a ${typeof value}`;
  if ('then' in value) return 'a promise: await it first';
  return 'subscribe' in value ? 'an Observable' : 'an object';
}
