/** `/leases`: grants, renews and ends leases. */
import { randomInteger } from '../../../../node/replica/internal.js';
import type { Reply, RouteRequest } from '../../../../node/server/internal.js';
import { jsonReply } from '../../../../node/server/internal.js';
import { refuseConditions } from './conditions.js';
import { allowOnly, ttlMsIn, wholeNumber } from './input.js';
import type { ClientStore } from './store.js';
import { run } from './store.js';

export async function grantLease(request: RouteRequest, store: ClientStore): Promise<Reply> {
  allowOnly(request.query, ['ttl']);
  refuseConditions(request);
  const lease = randomInteger() + 1;
  await run(store, { type: 'grant', lease, ttlMs: ttlMsIn(request.query) });
  return { ...jsonReply(200, { id: lease }), hasChanged: true };
}

export async function changeLease(request: RouteRequest, store: ClientStore): Promise<Reply> {
  allowOnly(request.query, []);
  refuseConditions(request);
  const lease = wholeNumber(request.rest, 'the id of the lease');
  await run(store, { type: request.method === 'PUT' ? 'renew' : 'revoke', lease });
  return { status: 204 };
}
