import { shared } from '../../shared.js';

/**
 * The `onWarning` of each node, for recipes. The key is the `status$` of its handle, which all
 * slices of a replica share.
 */
export const warningHandlers = /* @__PURE__ */ shared(
  'warningHandlers',
  new WeakMap<object, (text: string) => void>(),
);
