/** Answers the dashboard's requests. Reads use this node's state, and need no leader. */
import { errorMessage } from '../../../../errors.js';
import type { AppRequest, PageAnswer } from '../../../../node/server/internal.js';
import { maxAppFrameBytes } from '../../../../node/server/internal.js';
import { AppError } from '../../wire/errors.js';
import type { Runtime } from '../../run/runtime.js';
import type { Admin } from '../admin.js';
import type { Row } from '../reads.js';
import { parseRecord, recordText } from '../record-text.js';
import { maySeeSecrets } from '../secret-rights.js';
import { browse } from './browse.js';
import { errorTexts } from './error-texts.js';
import { pollAudit } from './polls.js';

/** Leaves room for the key, and for the edit. */
const maxShownBytes = maxAppFrameBytes - (64 << 10);
const maxIndentedLength = 128 << 10;

/** Never rejects. */
export async function answerApp(
  runtime: Runtime,
  admin: Admin,
  request: AppRequest,
): Promise<PageAnswer> {
  const { state } = runtime;
  try {
    switch (request.type) {
      case 'browse':
        if (state.tables.has(request.table) && state.secrets.hasTable(request.table)) {
          const outcome = maySeeSecrets(admin.who) ? 'done' : 'forbidden';
          pollAudit(admin.audit, request)(admin.who, `browse ${request.table}/`, outcome);
        }
        return state.read(() => browse(state, request, admin.who));
      case 'errors':
        return errorTexts(runtime, admin, request);
      case 'open':
        return opened(await admin.get(request.table, request.key, { consistency: 'stale' }));
      case 'save':
        await admin.set(request.table, request.key, request.json, { ifRevision: request.revision });
        break;
      case 'delete':
        await admin.delete(request.table, request.key, { ifRevision: request.revision });
        break;
      case 'hold':
      case 'resume':
        await admin[request.type]();
        break;
      case 'cancelAll': {
        const cancelled = await admin.cancelSome(request.name, request.after);
        return { outcome: 'done', text: '', cancelled };
      }
      case 'retry':
      case 'cancel':
      case 'skip':
        await admin[request.type](request.key);
    }
    return { outcome: 'done', text: '' };
  } catch (error) {
    const isUnknown = error instanceof AppError && error.outcome === 'unknown';
    return { outcome: isUnknown ? 'unknown' : 'refused', text: errorMessage(error).slice(0, 2000) };
  }
}

function opened(row: Row | null): PageAnswer {
  if (row === null) return { outcome: 'missing', text: '', revision: 0 };
  const { record, revision, fault } = row;
  const indented = record.length > maxIndentedLength ? [] : [recordText(parseRecord(record), 2)];
  const text = [...indented, record].find(
    (each) => Buffer.byteLength(JSON.stringify(each)) <= maxShownBytes,
  );
  if (text !== undefined) return { outcome: 'value', text, revision, ...(fault && { fault }) };
  return { outcome: 'refused', text: 'the record is too large for this page: use rxraft get' };
}
