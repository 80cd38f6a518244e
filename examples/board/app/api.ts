import { connect } from 'rxraft/app/client';
import type { model } from '../model/index.js';
import { optimisticMove } from './move.js';

/** From start.mjs. Behind a load balancer, `connect('/live')` is enough. */
declare const SERVERS: string[];

/** On the server, a path alone gives an idle client. */
export const api = connect<typeof model>(
  typeof location === 'undefined' ? '/live' : ['/live', ...SERVERS],
);

export const status = (): typeof api.status$ => api.status$;

export const moveCard = optimisticMove(api);

// A hot reload evaluates this file again, so close the client of the last time.
const kept = globalThis as { closeApi?: () => void };
kept.closeApi?.();
kept.closeApi = api.close;
