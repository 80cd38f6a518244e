/** A network between clients and a service of your own: it delays and loses calls and answers. */
import type { SchedulerLike } from 'rxjs';
import { asyncScheduler, firstValueFrom, timer } from 'rxjs';

export interface SlowNetworkOptions {
  /** Returns a number from 0 to below 1: `Random.of(seed)` repeats a run. */
  readonly random: { next: () => number };
  /** The longest delay of a call, and of its answer, in milliseconds. Default 10. */
  readonly maximumMs?: number;
  /** The probability that a call or its answer is lost. The call then rejects. Default 0. */
  readonly loss?: number;
  /** Default `asyncScheduler`, which fake timers control as well. */
  readonly scheduler?: SchedulerLike;
}

/**
 * The same methods, called over the network. The service gets calls in another order. It can be an
 * instance of a class. Call only methods that return promises.
 */
export function overSlowNetwork<Service extends object>(
  service: Service,
  { random, maximumMs = 10, loss = 0, scheduler = asyncScheduler }: SlowNetworkOptions,
): Service {
  const pass = async (): Promise<void> => {
    const isLost = random.next() < loss;
    await firstValueFrom(timer(random.next() * maximumMs, scheduler));
    if (isLost) throw new Error('the connection was lost');
  };
  return new Proxy({} as Service, {
    get: (_, name) => {
      const method: unknown = Reflect.get(service, name);
      if (typeof method !== 'function') return method;
      return async (...values: unknown[]): Promise<unknown> => {
        await pass();
        const answer: unknown = await method.apply(service, values);
        await pass();
        return answer;
      };
    },
  });
}
