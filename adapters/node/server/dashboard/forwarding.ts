/**
 * A page that was loaded over HTTPS reaches only one node, but each node has its own error texts.
 * So that node passes the request on with the identity of the page, and the other one checks it.
 */
import type { NodeId } from '../../../../lib/index.js';
import type { Observable } from 'rxjs';
import { catchError, first, firstValueFrom, map, of, timeout } from 'rxjs';
import type { Identity } from '../../rpc/identity.js';
import type { AnswerFrame, DashboardFrame } from './protocol.js';
import type { AppRequest, DashboardRequest, PageAnswer } from './requests.js';

type AnswerApp = (request: AppRequest, who: Identity) => Promise<PageAnswer>;

const timeoutMs = 3000;

/** `ask`: sends a request to another node, and emits its frames. */
export function withForwarding(
  self: NodeId,
  answer: AnswerApp,
  ask: (to: NodeId, request: DashboardRequest) => Observable<string>,
): AnswerApp {
  return async (request, who) => {
    if (request.type !== 'errors') return answer(request, who);
    const { node, client } = request;
    if (client !== undefined && (who.role !== 'node' || node !== self)) {
      return { outcome: 'refused', text: 'only a node may pass this request on, and only once' };
    }
    if (node === self) return answer(request, client ?? who);
    const answer$ = ask(node, { ...request, id: 0, client: who }).pipe(
      map((text) => JSON.parse(text) as DashboardFrame),
      first((frame): frame is AnswerFrame => frame.type === 'answer'),
      map(({ outcome, text, errors = [] }): PageAnswer => ({ outcome, text, errors })),
      timeout(timeoutMs),
      catchError(() => of<PageAnswer>({ outcome: 'refused', text: 'the node does not answer' })),
    );
    return firstValueFrom(answer$);
  };
}
