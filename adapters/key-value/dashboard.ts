/** Answers the dashboard's requests about keys. */
import type { Identity } from '../rpc/identity.js';
import type { PageAnswer, PageRequest } from '../server/dashboard/requests.js';
import { listKeys } from './dashboard-rows.js';
import type { Answer, Request } from './protocol.js';

/** The dashboard shows the beginning of a longer value. */
const maxShownBytes = 4096;

export async function answerPage(
  request: PageRequest,
  ask: (request: Request) => Promise<Answer>,
  who: Identity,
): Promise<PageAnswer> {
  if (request.type === 'list') return listKeys(request.prefix, ask, who);
  const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);
  const key = bytesOf(request.key);
  const answer = await ask(
    request.type === 'get'
      ? { type: 'get', key, stale: false }
      : {
          type: 'command',
          command: { type: 'put', key, value: bytesOf(request.value), condition: null },
        },
  );
  switch (answer.type) {
    case 'done':
    case 'missing':
      return { outcome: answer.type, text: '' };
    case 'value': {
      const { length } = answer.value;
      const text = new TextDecoder().decode(answer.value.subarray(0, maxShownBytes));
      const isWhole = length <= maxShownBytes;
      return { outcome: 'value', text: isWhole ? text : `${text}… (${length} bytes)` };
    }
    case 'refused':
    case 'unknown':
      return { outcome: answer.type, text: answer.text };
    default:
      return { outcome: 'refused', text: 'the node sent an unexpected answer' };
  }
}
