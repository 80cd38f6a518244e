/** Connects a store with the core that gets its `recovered`, and with its `stateMachine`. */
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
 * `parts` while the core runs, because the storage may get its subscriber after the first report.
 */
export function linkStore(
  { entries }: Recovered,
  link: Omit<StoreLink, 'number' | 'offer'>,
  parts: ForStateMachine,
): void {
  if (entries === null) return;
  const number = nextNumber();
  const offer = () => {
    storesInUse.set(number, parts);
    return () => void storesInUse.delete(number);
  };
  Object.defineProperty(entries, 'store', { value: { ...link, number, offer } });
}
