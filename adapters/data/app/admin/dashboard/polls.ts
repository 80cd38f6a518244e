/** Audits the requests that a dashboard repeats every second. */
import type { Identity } from '../../../../node/rpc/internal.js';
import type { Audit } from '../admin.js';

const repeatMs = 60_000;

/** The identity of a page lasts as long as its connection. */
const lastPolls = new WeakMap<Identity, { readonly text: string; readonly at: number }>();

/** While a page repeats one request, it gets one line a minute. */
export function pollAudit(audit: Audit, request: object): Audit {
  return (who, what, outcome) => {
    const poll = { text: JSON.stringify([request, outcome]), at: performance.now() };
    const last = lastPolls.get(who);
    if (last?.text === poll.text && poll.at - last.at < repeatMs) return;
    lastPolls.set(who, poll);
    audit(who, what, outcome);
  };
}
