import { shared } from '../shared.js';

/** The openings that lock their place before they write, so that another may run beside them. */
export const lockingOpenings = /* @__PURE__ */ shared(
  'lockingOpenings',
  new WeakSet<Promise<unknown>>(),
);
