import { connect, optimistic } from 'rxraft/app/client';
import type { boards, Card } from '../board.js';

/** From start.mjs. Behind a load balancer, `connect('/live')` is enough. */
declare const SERVERS: string[];

/** On the server, a path alone gives an idle client. */
export const api = connect<typeof boards>(
  typeof location === 'undefined' ? '/live' : ['/live', ...SERVERS],
);

export const status = (): typeof api.status$ => api.status$;

export const moveCard = optimistic(api.command.cards.move, (view, { board, id, column }) =>
  view.update(api.query.cards.list, { board }, (cards) =>
    cards.map((entry): [string, Card] => (entry[0] === id ? [id, { ...entry[1], column }] : entry)),
  ),
);

// A hot reload evaluates this file again, so close the client of the last time.
const kept = globalThis as { closeApi?: () => void };
kept.closeApi?.();
kept.closeApi = api.close;
