/** Guards run before a procedure. They may refuse it, and may add to its context. */
import { isRecord } from '../../../codec/internal.js';
import { synchronous } from './schema.js';

export type Code = (context: object, input: unknown) => unknown;

interface Parts {
  readonly guards: readonly Code[];
  readonly body: Code;
  /** Of a query: users for whom the guards return the same get one run of the body. */
  readonly isShared: boolean;
}

/** The fields that a guard returns replace those of its context. */
export type Guarded<Context, Added> = [Added] extends [object]
  ? Omit<Context, keyof Added> & Added
  : [Extract<Added, object>] extends [never]
    ? Context
    : Context & Partial<Extract<Added, object>>;

/** A call runs the guards, too. Only live queries take the parts apart. */
export function guarded(guards: readonly Code[], body: Code, isShared: boolean): Code {
  if ((guards.length === 0 && !isShared) || typeof body !== 'function') return body;
  const run: Code = (context, input) => body(passGuards(guards, context, input), input);
  return Object.assign(run, { parts: { guards, body, isShared } });
}

export function partsOf(run: Code & { readonly parts?: Parts }): Parts {
  return run.parts ?? { guards: [], body: run, isShared: false };
}

/** Returns the context for the body. */
export function passGuards(guards: readonly Code[], first: object, input: unknown): object {
  return guards.reduce((context: object, guard) => {
    const added = synchronous(guard(context, input), 'a guard');
    if (added === undefined) return context;
    if (typeof added === 'object' && added !== null && isRecord(added)) {
      return { ...context, ...added };
    }
    // `return false` must not let the user in.
    throw new TypeError('a guard returns nothing, or a plain object: throw a Refused to refuse');
  }, first);
}
