/** The lines of `history`, as text or as JSON. */
import { lastPassed, plainValues, textOfKey, timersTable } from '../../../data/app/internal.js';
import { recordText } from '../../../data/app/admin/internal.js';
import type { MigrationProgress } from '../../../data/app/internal.js';
import type { Point } from '../../../data/archive/internal.js';
import type { Key } from '../../../data/store/internal.js';
import { toBytes } from '../../../data/store/internal.js';
import { migratedField } from '../app/text.js';
import { jsonBytes } from '../../../data/key-value/server/internal.js';
import { toJson, toText } from '../../../codec/internal.js';

export interface LineFlags {
  readonly json?: true;
  readonly raw?: true;
  readonly hex?: true;
}

export interface Written {
  readonly key: Key;
  /** False: all lines have the same key, so they leave it out. */
  readonly showsKey: boolean;
  readonly point: Point;
  /** Null: the key was deleted. */
  readonly value: Uint8Array | null;
  readonly isApp: boolean;
  readonly isFromBase?: boolean;
  /** Of its table, after this revision. */
  readonly progress?: MigrationProgress | undefined;
}

export function historyLine(written: Written, flags: LineFlags): string {
  const isRecord = written.isApp && !flags.raw && !flags.hex && isKeyOfRecord(written.key);
  return `${flags.json ? jsonLine(written, isRecord) : textLine(written, isRecord)}\n`;
}

/** Not all keys of rxraft itself have a record as their value. */
export function isKeyOfRecord(key: Key): boolean {
  return !key.startsWith('$') || key.startsWith(`${timersTable}/`);
}

function textLine(written: Written, isRecord: boolean): string {
  const { key, showsKey, point, value, isFromBase } = written;
  const cells = [timeOf(written) ?? (isFromBase ? 'earlier' : 'unknown'), point.revision];
  if (showsKey) cells.push(toText(isRecord ? textOfKey(key) : jsonBytes.decode(toBytes(key))));
  if (value === null) return [...cells, 'deleted'].join('\t');
  const text = isRecord ? recordText(plainValues.decode(value)) : toText(jsonBytes.decode(value));
  return [...cells, text === 'deleted' ? toJson(text) : text].join('\t');
}

function jsonLine(written: Written, isRecord: boolean): string {
  const { key, showsKey, point, value } = written;
  const place = showsKey ? `,${keyFields(key, isRecord)}` : '';
  const start = `"time":${toJson(timeOf(written))},"revision":${point.revision}${place}`;
  if (value === null) return `{${start},"deleted":true}`;
  if (!isRecord) return `{${start},"value":${toJson(jsonBytes.decode(value))}}`;
  const migrated = lastPassed(written.progress, textOfKey(key.slice(key.indexOf('/') + 1)));
  return `{${start},"record":${recordText(plainValues.decode(value))}${migratedField(migrated)}}`;
}

/** As in the lines of an export. */
function keyFields(key: Key, isRecord: boolean): string {
  if (!isRecord) return `"key":${toJson(jsonBytes.decode(toBytes(key)))}`;
  const path = textOfKey(key);
  const at = path.indexOf('/');
  return `"table":${recordText(path.slice(0, at))},"key":${recordText(path.slice(at + 1))}`;
}

function timeOf({ point: { time }, isFromBase }: Written): string | null {
  return isFromBase || time === null ? null : new Date(time).toISOString();
}
