/**
 * What `import` does with a store: it puts the keys of JSON Lines, a transaction per batch. So a
 * key that the client may not write stops the import, also with `--missing`.
 */
import * as v from 'valibot';
import { asUtf8 } from '../../../node/server/internal.js';
import { stripControlChars, toJson, toText } from '../../../codec/internal.js';
import { errorMessage } from '../../../errors.js';
import { jsonBytes, parseJson } from '../../../data/key-value/server/internal.js';
import { TooLarge, TypedTransactions } from '../../../data/key-value/internal.js';
import { limits, validateTransaction } from '../../../data/store/internal.js';
import { leftCount } from '../app/text.js';
import { InputError } from '../shell/input.js';
import type { RawLine } from '../shell/lines.js';
import { readLines } from '../shell/lines.js';
import type { JsonStore } from '../keys/store.js';
import { keyCount } from '../keys/store.js';
import type { Put } from './missing-keys.js';
import { putMissing } from './missing-keys.js';
import type { MissingOptions } from './rest.js';
import { Rest } from './rest.js';
import type { ImportJob } from './run.js';

const batchBytes = 1 << 20;
export const form = 'write one object per line, with "key", "value" and optionally "expiresAt"';
const time = 'give milliseconds since 1970';
const bytes = v.union(
  [v.string(), v.strictObject({ base64: v.string() })],
  'give a text in quotes, or {"base64":"…"}',
);
const rowSchema = v.strictObject(
  {
    key: bytes,
    value: bytes,
    // A time in seconds would count as expired.
    expiresAt: v.nullish(v.pipe(v.number(time), v.minValue(1e11, time))),
    // `list --json` prints it.
    revision: v.optional(v.unknown()),
    // `export --deleted` writes it.
    deletedAt: v.optional(v.number(form)),
  },
  form,
);
type Row = v.InferOutput<typeof rowSchema>;

/** An empty line has neither `row` nor `refusal`. */
interface Line {
  readonly raw: RawLine;
  readonly row?: Row;
  readonly refusal?: string;
}

const typed = new TypedTransactions({ keys: jsonBytes, values: jsonBytes });

export class Import implements ImportJob {
  private readonly done = { lines: 0, keys: 0, expired: 0, left: 0 };
  private readonly rest: Rest;

  constructor(
    private readonly store: Pick<JsonStore, 'transaction'>,
    private readonly options: MissingOptions = {},
  ) {
    this.rest = new Rest(options.restFile);
  }

  get summary(): string {
    const { keys, expired } = this.done;
    const skipped = expired === 0 ? '' : `, and skipped ${keyCount(expired)} that had expired`;
    const left = this.options.isMissingOnly ? leftCount(this.done.left) : '';
    return `Imported ${keyCount(keys)}${left}${skipped}${this.rest.summary}`;
  }

  get notes(): readonly string[] {
    return this.rest.notes;
  }

  get isEmpty(): boolean {
    const { keys, expired, left } = this.done;
    return keys + expired + left === 0;
  }

  run(input: AsyncIterable<Buffer>): Promise<void> {
    const { done, options } = this;
    return this.rest.run({
      summary: () => this.summary,
      lastLine: () => (done.lines === 0 ? undefined : `line ${done.lines}`),
      work: async () => {
        for await (const batch of batchesOf(input, options)) await this.send(batch);
      },
    });
  }

  private async send(batch: readonly Line[]): Promise<void> {
    const { done, store, rest } = this;
    const puts = batch.map(({ row }) => (row ? putOf(row)[0] : undefined));
    const operations = puts.filter((put) => put !== undefined);
    const existing = this.options.isMissingOnly ? await putMissing(store, operations) : undefined;
    if (existing === undefined && operations.length > 0) await store.transaction({ operations });
    for (const [at, { raw, row, refusal }] of batch.entries()) {
      const where = `line ${(done.lines += 1)}`;
      const put = puts[at];
      const isEqual = put && existing?.get(put);
      if (refusal !== undefined) rest.add('refused', `${where}: ${refusal}`, raw.bytes());
      if (row === undefined) continue;
      if (isEqual === false) rest.add('different', `${where}: ${nameOf(row)}`, raw.bytes());
      if (put === undefined) done.expired += 1;
      else done[isEqual === undefined ? 'keys' : 'left'] += 1;
    }
  }
}

/** Before it throws for a line, it yields all earlier ones. */
async function* batchesOf(
  input: AsyncIterable<Buffer>,
  { isMissingOnly = false }: MissingOptions,
): AsyncGenerator<Line[]> {
  // A check is a step, too, and repeats the key.
  const share = isMissingOnly ? 0.5 : 1;
  const batch: Line[] = [];
  let size = 0;
  let number = 1;
  try {
    for await (const raw of readLines(unlessArray(input))) {
      if (batch.length === share * limits.steps || size + raw.length > share * batchBytes) {
        yield batch.splice(0);
        size = 0;
      }
      const line = lineOf(raw);
      if (line.refusal !== undefined && !isMissingOnly) throw new InputError(line.refusal);
      batch.push(line);
      size += raw.length;
      number += 1;
    }
  } catch (cause) {
    yield batch;
    const where = 'syscall' in Object(cause) ? "the input can't be read" : `line ${number}`;
    throw new InputError(`${where}: ${errorMessage(cause)}`, { cause });
  }
  yield batch;
}

/** Looks at the first character, since the line of an array may be too long to read. */
async function* unlessArray(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let first: string | undefined;
  for await (const chunk of asUtf8(input)) {
    first ??= chunk.toString().trimStart()[0];
    if (first === '[') {
      const cause = 'the file is a JSON array, but a store takes JSON Lines';
      throw new InputError(`${cause}: ${form}. jq -c '.[]' converts an array`);
    }
    yield chunk;
  }
}

function lineOf(raw: RawLine): Line {
  try {
    return raw.isBlank ? { raw } : { raw, row: rowOf(raw.text()) };
  } catch (error) {
    if (error instanceof TooLarge) return { raw, refusal: form };
    const hint = error instanceof SyntaxError ? `: ${form}` : '';
    return { raw, refusal: stripControlChars(errorMessage(error)) + hint };
  }
}

function nameOf({ key }: Row): string {
  return (typeof key === 'string' ? toText(key) : toJson(key)).slice(0, 200);
}

function rowOf(line: string): Row {
  const { success, output, issues } = v.safeParse(rowSchema, parseJson(line));
  if (!success) {
    const field = v.getDotPath(issues[0])?.slice(0, 40);
    throw new InputError(field === undefined ? form : `"${field}": ${issues[0].message}`);
  }
  const operations = putOf(output).map((step) => typed.operation(step));
  const fault = validateTransaction({ checks: [], operations });
  if (fault !== null) throw new InputError(fault);
  return output;
}

/** None, if the key has expired. */
function putOf({ key, value, expiresAt }: Row): Put[] {
  const ttlMs = expiresAt ? expiresAt - Date.now() : undefined;
  return ttlMs === undefined || ttlMs > 0 ? [{ put: key, value, ttlMs }] : [];
}
