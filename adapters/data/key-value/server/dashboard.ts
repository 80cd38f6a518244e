/** Answers the dashboard's requests about keys. */
import { textCodec } from '../../../codec/index.js';
import { NotApplied } from '../../../errors.js';
import type { Identity } from '../../../node/rpc/internal.js';
import type { PageAnswer, PageRequest } from '../../../node/server/internal.js';
import { formatBytes, listKeys } from './dashboard-rows.js';
import { bytesOf } from '../input.js';
import type { Answer, Request } from '../protocol.js';

/** The dashboard shows the beginning of a longer value. */
const maxShownBytes = 4096;

export async function answerPage(
  request: PageRequest,
  ask: (request: Request) => Promise<Answer>,
  who: Identity,
): Promise<PageAnswer> {
  try {
    return await (request.type === 'list'
      ? listKeys(request.prefix, ask, who)
      : answerForm(request, ask));
  } catch (error) {
    if (error instanceof NotApplied) return { outcome: 'refused', text: error.message };
    throw error;
  }
}

async function answerForm(
  request: Exclude<PageRequest, { type: 'list' }>,
  ask: (request: Request) => Promise<Answer>,
): Promise<PageAnswer> {
  const key = bytesOf(textCodec, request.key, 'key');
  const answer = await ask(
    request.type === 'get'
      ? { type: 'get', key, stale: false }
      : {
          type: 'command',
          command: {
            type: 'put',
            key,
            value: bytesOf(textCodec, request.value, 'value'),
            condition: null,
          },
        },
  );
  switch (answer.type) {
    case 'done':
    case 'missing':
      return { outcome: answer.type, text: '' };
    case 'value':
      return { outcome: 'value', text: formatBytes(answer.value, maxShownBytes) };
    case 'refused':
    case 'unknown':
      return { outcome: answer.type, text: answer.text };
    default:
      return { outcome: 'refused', text: 'the node sent an unexpected answer' };
  }
}
