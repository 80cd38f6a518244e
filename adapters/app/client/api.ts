/** Commands and queries as typed functions. */
import type { Observable } from 'rxjs';
import type { App, Kind, Procedure } from '../define.js';
import type { AsJson } from '../schema.js';

type Functions<A extends App, K extends Kind, IsPublic, P = A['procedures']> = {
  readonly [
    Name in keyof P as P[Name] extends { kind: K; isPublic: IsPublic } ? Name : never
  ]: P[Name] extends Procedure<K, boolean, infer Args, infer Result>
    ? (...input: Args) => K extends 'query' ? Observable<AsJson<Result>> : Promise<AsJson<Result>>
    : never;
};

export interface Api<A extends App, IsPublic extends boolean = true> {
  /**
   * Resolves when the command is committed, and the queries of this object show it. Rejects with a
   * Refused or another AppError.
   */
  readonly command: Functions<A, 'command', IsPublic>;
  /**
   * Emits the value now, and after each change of it. Errors with a Refused or another AppError.
   */
  readonly query: Functions<A, 'query', IsPublic>;
}

export interface Calls {
  command(name: string, input: unknown): Promise<unknown>;
  query(name: string, input: unknown): Observable<unknown>;
}

export function apiOf<A extends App, IsPublic extends boolean>(calls: Calls): Api<A, IsPublic> {
  return {
    command: byName((name, input) => calls.command(name, input)),
    query: byName((name, input) => calls.query(name, input)),
  } as Api<A, IsPublic>;
}

/** A name always gives the same function, as the hooks of React need it. */
export function byName(call: (name: string, input: unknown) => unknown): object {
  return new Proxy(Object.create(null) as Record<string, unknown>, {
    get: (known, name) => {
      // Promises, JSON and frameworks look for such members.
      if (typeof name !== 'string' || /^(then$|toJSON$|[^a-z])/i.test(name)) return undefined;
      return (known[name] ??= (input: unknown) => call(name, input));
    },
  });
}
