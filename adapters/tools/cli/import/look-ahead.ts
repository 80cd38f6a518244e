/** Holds back the first rows of a file, so that all of them can tell how to read each one. */
import type { Position } from './position.js';

const maxHeld = { rows: 10_000, bytes: 4 << 20 };

export const lookAheadText = 'the first 10,000 rows or 4 MiB';

/**
 * Yields no row until `survey` has resolved. `survey` may iterate the first rows several times, and
 * the position follows it. A fault of the reader comes after the rows before it. If `survey`
 * rejects too, that fault comes at once, since it may hide the rows that `survey` has missed.
 */
export async function* withLookAhead<Row extends { readonly bytes: () => Uint8Array }>(
  rows: AsyncGenerator<Row>,
  position: Position,
  survey: (head: Iterable<Row>) => Promise<void> | void,
): AsyncGenerator<Row> {
  const held: (readonly [Row, Position])[] = [];
  let fault: { readonly cause: unknown } | undefined;
  try {
    for (let bytes = 0; held.length < maxHeld.rows && bytes < maxHeld.bytes;) {
      const next = await rows.next();
      if (next.done) break;
      held.push([next.value, { ...position }]);
      bytes += next.value.bytes().length;
    }
  } catch (cause) {
    fault = { cause };
  }
  const end = { ...position };
  function* head(): Generator<Row> {
    for (const [row, at] of held) {
      Object.assign(position, at);
      yield row;
    }
  }
  try {
    if (held.length > 0) await survey({ [Symbol.iterator]: head });
  } catch (cause) {
    if (!fault) throw cause;
    held.length = 0;
  }
  yield* head();
  Object.assign(position, end);
  if (fault) throw fault.cause;
  held.length = 0;
  yield* rows;
}
