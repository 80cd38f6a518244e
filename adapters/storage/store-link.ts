/** Connects a store with the core that gets its `recovered`, and with its `stateMachine`. */
import type { MonoTypeOperatorFunction } from 'rxjs';
import { tap } from 'rxjs';
import type { Recovered, StoreLink } from '../../lib/config.js';
import type { ForStateMachine } from '../codec/for-state-machine.js';
import { storesInUse } from '../codec/for-state-machine.js';
import { shared } from '../shared.js';

const counter = /* @__PURE__ */ shared('storeNumbers', { last: 0 });

export function nextNumber(): number {
  return (counter.last += 1);
}

/**
 * The link is not enumerable, so `recovered` stays equal to the saved data. `stateMachine` finds
 * the offer while the returned operator has a subscriber.
 */
export function linkStore<T>(
  { entries }: Recovered,
  link: Omit<StoreLink, 'number'>,
  offer: ForStateMachine,
): MonoTypeOperatorFunction<T> {
  const number = nextNumber();
  if (entries !== null) Object.defineProperty(entries, 'store', { value: { ...link, number } });
  return tap({
    subscribe: () => storesInUse.set(number, offer),
    finalize: () => storesInUse.delete(number),
  });
}
