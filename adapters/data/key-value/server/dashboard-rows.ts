/** The list of keys in the dashboard. */
import { isUtf8 } from 'node:buffer';
import type { Identity } from '../../../node/rpc/internal.js';
import type { DataTable, PageAnswer } from '../../../node/server/internal.js';
import type { Operation, Range, StoredEntry } from '../../store/internal.js';
import { intersect, toKey, withPrefix } from '../../store/internal.js';
import type { Answer, Request } from '../protocol.js';

const maxRows = 50;
const maxCellBytes = 200;

const columns = ['key', 'value', 'revision', 'expires in'];

/** The first keys with this prefix that the client may read, as this node has them. */
export async function listKeys(
  prefix: string,
  ask: (request: Request) => Promise<Answer>,
  who: Identity,
): Promise<PageAnswer> {
  const rows: string[][] = [];
  let total = 0;
  for (const range of readableRanges(prefix, who)) {
    const operations: Operation[] = [{ type: 'count', range }];
    if (rows.length === total && total < maxRows) {
      operations.push({ type: 'list', range, limit: maxRows - total, isReversed: false });
    }
    const transaction = { checks: [], operations };
    const answer = await ask({ type: 'transaction', transaction, stale: true });
    if (answer.type !== 'committed') {
      return { outcome: 'refused', text: 'text' in answer ? answer.text : answer.type };
    }
    const [counted, listed] = answer.results;
    total += counted?.count ?? 0;
    rows.push(...(listed?.entries ?? []).map(rowOf));
  }
  return listing([{ name: 'Keys', columns, rows, total }], who);
}

function listing(tables: readonly DataTable[], { prefixes }: Identity): PageAnswer {
  const text = prefixes.length === 0 ? '' : `You may read only ${prefixes.join(', ')}`;
  return { outcome: 'done', text, tables };
}

/** In order, and without overlap. */
export function readableRanges(prefix: string, { prefixes }: Identity): Range[] {
  const keyOf = (text: string): string => toKey(Buffer.from(text));
  const allowed = prefixes.length === 0 ? [''] : prefixes.map(keyOf).sort();
  return allowed
    .filter((each, at) => allowed.findIndex((other) => each.startsWith(other)) === at)
    .map((each) => intersect(withPrefix(each), withPrefix(keyOf(prefix))))
    .filter(({ start, end }) => start < end);
}

function rowOf({ key, value, revision, expiresAt }: StoredEntry): string[] {
  const seconds = Math.max(0, Math.ceil((expiresAt - Date.now()) / 1000));
  return [
    formatBytes(key),
    formatBytes(value),
    String(revision),
    expiresAt === 0 ? '' : `${seconds} s`,
  ];
}

/** The start of a key or value: its text, or hexadecimal digits if it is not UTF-8. */
export function formatBytes(bytes: Uint8Array, maxBytes: number = maxCellBytes): string {
  const shown = bytes.subarray(0, maxBytes);
  // `stream` drops a character that is cut in two.
  const text = isUtf8(bytes)
    ? new TextDecoder('utf-8', { ignoreBOM: true }).decode(shown, { stream: true })
    : `0x${Buffer.from(shown).toString('hex')}`;
  return shown.length === bytes.length ? text : `${text}… (${bytes.length} bytes)`;
}
