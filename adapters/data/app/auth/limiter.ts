/**
 * The storage of Better Auth's rate limiter. Each node counts its requests in memory. Tries of a
 * password or a code also count in the table `auth.rateLimit`, with one command each.
 *
 * With `rateLimit.storage: 'database'` all routes count in the table, and with `'memory'` none. A
 * `customStorage` replaces both. A request that can't be counted gets the status 429.
 */
import { AsyncResource } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import type { AuthContext, BetterAuthOptions, BetterAuthPlugin } from 'better-auth';
import type { DBAdapter } from 'better-auth/adapters';
import * as v from 'valibot';
import type { Target } from '../client/api.js';
import { targetOf } from '../client/api.js';
import type { Procedures } from '../model/define.js';
import { defineApp } from '../model/define.js';
import { AppError, codes } from '../wire/errors.js';
import { loginTimes } from '../wire/time-limits.js';
import type { Row } from './models.js';
import { byIndex, tableOf } from './models.js';
import { countCall } from './names.js';
import type { LoginNode } from './runner.js';

type Storage = NonNullable<NonNullable<BetterAuthOptions['rateLimit']>['customStorage']>;

/** A request, with its rule. Better Auth's `key` is `ADDRESS|PATH`. */
interface Try {
  readonly key: string;
  readonly windowMs: number;
  readonly max: number;
}

interface Counter {
  readonly count: number;
  readonly lastRequest: number;
  /** Missing in the records that Better Auth itself has written. */
  readonly windowMs?: number;
}

/** In the table, and in the memory of each node. A new counter then replaces the oldest. */
const maxCounters = 100_000;
const maxSweptPerTry = 100;

const passwordPaths = ['/sign-in/email', '/verify-password', '/change-password', '/delete-user'];
const pluginPaths =
  /^\/(sign-in|two-factor|email-otp|phone-number)\/|^\/device(\/approve|\/deny)?$/;

/** A property survives if the program copies the adapter. */
const nodeKey = Symbol('node');

/** Tells the limiter its node. The options can't, because several nodes may share them. */
export function withNode(adapter: DBAdapter, node: LoginNode): DBAdapter {
  return Object.assign(adapter, { [nodeKey]: node });
}

/** Must be the last plugin, so that the `customStorage` of another one has priority. */
export function limiterPlugin(): BetterAuthPlugin {
  return {
    id: 'rxraft-limiter',
    init: (context) => {
      const node = Reflect.get(context.adapter, nodeKey) as LoginNode | undefined;
      const { storage = 'database', customStorage } = context.options.rateLimit ?? {};
      if (node === undefined || customStorage || storage !== 'database') return;
      const own = refusingOnError(storageOf(node, context), context);
      return { options: { rateLimit: { customStorage: own } } };
    },
  };
}

/** Better Auth does not catch the errors of a storage, so they would end the process. */
export function refusingOnError(storage: Storage, { logger }: AuthContext): Storage {
  return {
    consume: async (key, rule) => {
      try {
        return await storage.consume(key, rule);
      } catch (error) {
        logger.error('The rate limiter could not count a request, and has refused it', error);
        return { allowed: false, retryAfter: 1 };
      }
    },
  };
}

function storageOf(node: LoginNode, { options, rateLimit }: AuthContext): Storage {
  const sharesAll = options.rateLimit?.storage === 'database';
  const sharedPaths = guessablePaths(options);
  const counters = new Map<string, Counter>();
  const hasTable = countCall in (targetOf(node.command)?.calls.procedures ?? {});
  // Tasks must not inherit the async context of a request.
  const outside = new AsyncResource('rxraft');
  return {
    consume: async (key, rule: Partial<Parameters<Storage['consume']>[1]>) => {
      const { window = rateLimit.window, max = rateLimit.max } = rule;
      const tried = { key, windowMs: Math.min(window * 1000, Number.MAX_SAFE_INTEGER), max };
      const isShared = sharesAll || sharedPaths.has(key.slice(key.indexOf('/')));
      const waitMs =
        isShared && hasTable
          ? await countInCluster(node, outside, counters, tried)
          : countInMemory(counters, tried);
      return { allowed: waitMs === 0, retryAfter: Math.ceil(waitMs / 1000) || null };
    },
  };
}

/** Only routes that exist, so that one visitor can't create a counter for each made-up path. */
function guessablePaths({ plugins = [] }: BetterAuthOptions): Set<string> {
  const endpoints = plugins.flatMap((plugin) => Object.values(plugin.endpoints ?? {}));
  const paths = endpoints.map(({ path }) => path).filter((path) => pluginPaths.test(path));
  return new Set([...passwordPaths, ...paths]);
}

/** The read spares refused tries a write, and the count in memory does so for a burst. */
async function countInCluster(
  node: LoginNode,
  outside: AsyncResource,
  counters: Map<string, Counter>,
  tried: Try,
): Promise<number> {
  const stored = await outside.runInAsyncScope(() => node.read((db) => storedCounter(db, tried)));
  const waitMs = waitMsOf(stored, tried, Date.now()) || countInMemory(counters, tried);
  if (waitMs > 0) return waitMs;
  const { calls } = targetOf(node.command) as Target;
  try {
    const result = await outside.runInAsyncScope(() => calls.command(countCall, tried));
    // The table now has the count, and an operator may reset it there.
    counters.delete(tried.key);
    return result as number;
  } catch (error) {
    // During a deploy, the leader's program may lack the command. The count in memory applies.
    if (error instanceof AppError && error.code === codes.notFound) return 0;
    throw error;
  }
}

function countInMemory(counters: Map<string, Counter>, tried: Try): number {
  const now = Date.now();
  const counter = counters.get(tried.key);
  const waitMs = waitMsOf(counter, tried, now);
  if (waitMs > 0) return waitMs;
  counters.delete(tried.key);
  counters.set(tried.key, incremented(counter, tried, now));
  for (const [key, oldest] of counters) {
    if (isKept(oldest, counters.size, now)) break;
    counters.delete(key);
  }
  return 0;
}

export function limiterCommands(): Procedures {
  const { internal } = defineApp({ user: v.unknown(), tables: {} }).command;
  const input = v.object({ key: v.string(), windowMs: v.number(), max: v.number() });
  return { [countCall]: internal(input, ({ db, now }, tried) => countInTable(db, tried, now)) };
}

function countInTable(db: object, tried: Try, now: number): number {
  const table = tableOf(db, 'rateLimit');
  const counter = storedCounter(db, tried);
  const waitMs = waitMsOf(counter, tried, now);
  if (waitMs > 0) return waitMs;
  const id = counter?.id ?? randomUUID();
  table.set(id, { id, key: tried.key, ...incremented(counter, tried, now) });
  const counters = table.count();
  for (let swept = 0; swept < maxSweptPerTry; swept += 1) {
    // The range leaves out the records of an app that once had a table of this name.
    const [oldest] = byIndex(table, ['lastRequest']).range({ gte: -Infinity }).take(1).entries();
    if (oldest === undefined || isKept(oldest[1] as Row & Counter, counters - swept, now)) break;
    table.delete(oldest[0]);
  }
  return 0;
}

function storedCounter(db: object, { key }: Try): (Row & Counter) | undefined {
  return byIndex(tableOf(db, 'rateLimit'), ['key'], key).first() as (Row & Counter) | undefined;
}

/** 0: the try is allowed. As in Better Auth, the window begins again at each allowed try. */
function waitMsOf(counter: Counter | undefined, { windowMs, max }: Try, now: number): number {
  if (counter === undefined || counter.count < max) return 0;
  return Math.max(0, counter.lastRequest + windowMs - now);
}

function incremented(counter: Counter | undefined, { windowMs }: Try, now: number): Counter {
  const isCurrent = counter !== undefined && now < counter.lastRequest + windowMs;
  return { count: isCurrent ? counter.count + 1 : 1, lastRequest: now, windowMs };
}

function isKept(oldest: Counter, counters: number, now: number): boolean {
  const { lastRequest, windowMs = loginTimes.unknownWindowMs } = oldest;
  return counters <= maxCounters && now < lastRequest + windowMs;
}
