/** The HTTP paths of the store. */
import { NotApplied } from '../../../../errors.js';
import type { Identity } from '../../../../node/rpc/internal.js';
import type { Reply, Route, RouteRequest } from '../../../../node/server/internal.js';
import { errorReply, malformed } from '../../../../node/server/internal.js';
import { maxValueBytes } from '../../../store/internal.js';
import { TooLarge } from '../../input.js';
import { maxJsonBytes } from '../json-text.js';
import { deleteKey, getKey, putKey } from './key.js';
import { changeLease, grantLease } from './leases.js';
import { countRange, deleteRange, isRange, listRange } from './range.js';
import type { ClientStore } from './store.js';
import { ReplyError } from './store.js';
import { postTransaction } from './transaction.js';
import { watch } from './watch.js';

/** Throws a NotApplied for invalid input, or a ReplyError. */
type Handler = (request: RouteRequest, store: ClientStore) => Promise<Reply>;

export function storeRoutes(storeOf: (who: Identity) => ClientStore): [Route, ...Route[]] {
  const route = (
    path: string,
    methods: string[],
    maxBodyBytes: number,
    handler: Handler,
  ): Route => ({
    path,
    methods,
    maxBodyBytes,
    handle: async (request) => {
      try {
        return await handler(request, storeOf(request.who));
      } catch (error) {
        if (error instanceof ReplyError) return error.reply;
        if (error instanceof TooLarge) return errorReply(413, 'tooLarge', error.message);
        if (error instanceof NotApplied) return malformed(error.message);
        throw error;
      }
    },
  });
  const keys: Handler = (request, store) => handlerOf(request)(request, store);
  return [
    route('/kv/', ['GET', 'HEAD', 'PUT', 'DELETE'], maxValueBytes, keys),
    route('/txn', ['POST'], maxJsonBytes, postTransaction),
    route('/leases', ['POST'], 0, grantLease),
    route('/leases/', ['PUT', 'DELETE'], 0, changeLease),
  ];
}

function handlerOf(request: RouteRequest): Handler {
  const { method, query } = request;
  if (method === 'PUT') return putKey;
  if (method === 'DELETE') return isRange(request) ? deleteRange : deleteKey;
  if (query.has('watch')) return watch;
  if (!isRange(request)) return getKey;
  return query.has('count') ? countRange : listRange;
}
