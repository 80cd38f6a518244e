/**
 * Resolves host names, so that the names of dead nodes do not delay those of the others.
 *
 * Node runs two lookups at a time and can't cancel one, and a silent DNS server blocks a lookup for
 * many seconds. Therefore:
 * - All connections to a host share its pending lookup.
 * - Hosts whose last lookup failed slowly take turns, which leaves one thread for the others.
 * - If a lookup is slow, a connection uses the addresses that the one before has found.
 */
import dns from 'node:dns';
import type { LookupFunction } from 'node:net';
import { from, of, timeout } from 'rxjs';

type Answer = Parameters<Parameters<LookupFunction>[2]>;

interface Host {
  pending: Promise<Answer> | null;
  /** The last answer, unless that was an error. */
  found: Answer | null;
  hasFailedSlowly: boolean;
}

/** Less than the time limits for opening a connection. */
const slowMs = 500;

const maxHosts = 1024;

export function sharedLookup(resolve: LookupFunction): LookupFunction {
  /** The least recently used host is first. */
  const hosts = new Map<string, Host>();
  let lastInTurn: Promise<Answer> | undefined;

  const hostOf = (key: string): Host => {
    const host = hosts.get(key) ?? { pending: null, found: null, hasFailedSlowly: false };
    hosts.delete(key);
    const [oldest = ''] = hosts.keys();
    if (hosts.size >= maxHosts) hosts.delete(oldest);
    hosts.set(key, host);
    return host;
  };

  return (name, options, callback) => {
    const host = hostOf(JSON.stringify([name, options]));
    const ask = async (): Promise<Answer> => {
      const startedAt = performance.now();
      const answer = await new Promise<Answer>((done) =>
        resolve(name, options, (...result) => done(result)),
      ).catch((error: unknown): Answer => [error as Error, []]);
      host.pending = null;
      host.found = answer[0] ? null : answer;
      host.hasFailedSlowly = host.found === null && performance.now() - startedAt >= slowMs;
      return answer;
    };
    host.pending ??= host.hasFailedSlowly ? (lastInTurn = lastInTurn?.then(ask) ?? ask()) : ask();
    const { pending, found } = host;
    from(pending)
      .pipe(timeout({ first: slowMs, with: () => (found === null ? pending : of(found)) }))
      .subscribe((answer) => callback(...answer));
  };
}

/** One for the whole process, like the threads that it protects. */
export const lookup: LookupFunction = sharedLookup((...request) => dns.lookup(...request));
