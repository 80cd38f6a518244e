/** Commands and queries as typed functions. */
import type { Observable } from 'rxjs';
import { stackSafe } from '../../../clock/internal.js';
import type { App, Kind, Procedure, Procedures } from '../model/define.js';
import type { AsJson } from '../model/schema.js';
import type { PageRequest } from '../wire/page.js';
import { stableQuery } from './inputs.js';
import type { Screen } from './screen.js';

type GroupsOf<A extends App> = A extends { readonly groups: infer G } ? G : A['procedures'];

type Functions<P, K extends Kind, IsPublic> = {
  readonly [
    Name in keyof P as P[Name] extends { kind: K; isPublic: IsPublic }
      ? Name
      : P[Name] extends { kind: Kind }
        ? never
        : Name
  ]: P[Name] extends Procedure<K, boolean, infer Args, infer Result>
    ? (...input: Args) => K extends 'query' ? Observable<AsJson<Result>> : Promise<AsJson<Result>>
    : unknown extends P[Name]
      ? never
      : Functions<P[Name], K, IsPublic>;
};

export interface Api<A extends App, IsPublic extends boolean = true> {
  /**
   * A command resolves when it is committed, and the queries of this object show its effect. It
   * rejects with a Refused or another AppError. It uses its input as it was at the call, so you may
   * clear a form at once.
   */
  readonly command: Functions<GroupsOf<A>, 'command', IsPublic>;
  /**
   * A query emits its current value, and then each change. It errors with a Refused or another
   * AppError. It uses its input as it was at the call.
   *
   * In a page, calls whose inputs have the same JSON return the same Observable, so a template may
   * call a query at each render. After an error, the next call returns a new Observable, so a
   * button "Try again" can call the query again. If the new Observable fails too, calls keep
   * returning it for 250 ms, so that a template does not loop.
   */
  readonly query: Functions<GroupsOf<A>, 'query', IsPublic>;
}

export interface QueryOptions {
  /** A `Refused` is emitted like a value, and the subscription stays open. */
  readonly recovers?: boolean | undefined;
  /** For hooks: a page that is offline begins with the value that it has, instead of waiting. */
  readonly mayBeOld?: boolean | undefined;
}

export interface Calls {
  /** A page calls `onShown` in the step whose values show the command, and when that ends. */
  command(name: string, input: unknown, onShown?: () => void): Promise<unknown>;
  query(
    name: string,
    input: unknown,
    page?: PageRequest,
    options?: QueryOptions,
  ): Observable<unknown>;
  /** On a node: those of its program. */
  readonly procedures?: Procedures;
  /** On a node: errors when a caller that takes one value of a query has waited too long. */
  readonly late$?: Observable<never>;
}

export interface PageCalls extends Calls {
  readonly screen: Screen;
  /** For `screen.show`: the values of the node, which must not be changed, or `waiting`. */
  watch(
    name: string,
    input: unknown,
    page?: PageRequest,
    options?: QueryOptions,
  ): Observable<unknown>;
  /** Lets a framework wrap the states of `paged`, as it wraps `query`. */
  list?(
    state$: Observable<unknown>,
    name: string,
    input: unknown,
    first: PageRequest,
    options?: QueryOptions,
  ): Observable<unknown>;
}

export interface Target<C extends Calls = Calls> {
  readonly kind: keyof Calls;
  readonly name: string;
  readonly calls: C;
}

/** The bundle of a server renderer may have its own copy of this module. */
const target = Symbol.for('rxraft.target');

export function apiOf<A extends App, IsPublic extends boolean>(calls: Calls): Api<A, IsPublic> {
  return { command: byName(calls, 'command'), query: byName(calls, 'query') } as Api<A, IsPublic>;
}

/** Undefined: it is no command, query or group of an api. */
export function targetOf(member: unknown): Target | undefined {
  return (member as { [target]?: Target } | undefined)?.[target];
}

/** Throws a TypeError. `user`: the function that needs it. */
export function pageTargetOf(member: unknown, kind: keyof Calls, user: string): Target<PageCalls> {
  const found = targetOf(member);
  if (found?.kind === kind && 'screen' in found.calls) return found as Target<PageCalls>;
  throw new TypeError(`${user} needs a ${kind} of connect itself, such as api.${kind}.name`);
}

export function queryOf(
  calls: Calls,
  name: string,
  options?: QueryOptions,
): (input: unknown) => Observable<unknown> {
  const query = (input: unknown): Observable<unknown> =>
    calls.query(name, input, undefined, options).pipe(stackSafe());
  return 'screen' in calls ? stableQuery(calls as PageCalls, name, query) : query;
}

function functionOf(calls: Calls, kind: keyof Calls, name: string): (input: unknown) => unknown {
  return kind === 'query' ? queryOf(calls, name) : (input) => calls.command(name, input);
}

/**
 * A name always gives the same function, as the hooks of React need it. A page does not know which
 * names are groups, so each function is one, too.
 */
function byName(calls: Calls, kind: keyof Calls, name = ''): object {
  const base: unknown = name ? functionOf(calls, kind, name) : Object.create(null);
  return new Proxy(base as Record<PropertyKey, unknown>, {
    get: (known, key) => {
      if (key === target) return { kind, name, calls };
      // Promises, JSON and frameworks look for such members.
      const isOther = typeof key !== 'string' || /^(then$|toJSON$|[^a-z])/i.test(key);
      if (isOther || key in known || (name && key === 'prototype')) return known[key];
      return (known[key] = byName(calls, kind, name ? `${name}.${key}` : key));
    },
  });
}
