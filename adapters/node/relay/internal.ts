/** What the command `relay` uses, besides `relay.ts`. */
export type { RelayEvent } from './events.js';
export { defaultLimits, defaultListen, type RelayOptions } from './options.js';
