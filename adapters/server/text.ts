/** Formats text for a terminal: colours, tables, and text without control characters. */

export interface Paint {
  readonly bold: (text: string) => string;
  readonly dim: (text: string) => string;
  readonly green: (text: string) => string;
  readonly red: (text: string) => string;
}

/** Uses colours on a terminal, unless `NO_COLOR` is set (https://no-color.org). */
export function paintFor(
  stream: { readonly isTTY?: boolean },
  environment: { readonly NO_COLOR?: string | undefined } = process.env,
): Paint {
  const hasColors = stream.isTTY === true && (environment.NO_COLOR ?? '') === '';
  const code =
    (on: number, off: number) =>
    (text: string): string =>
      hasColors ? `\u001b[${on}m${text}\u001b[${off}m` : text;
  return { bold: code(1, 22), dim: code(2, 22), green: code(32, 39), red: code(31, 39) };
}

const controls = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** One line. JSON.stringify alone leaves some characters that control a terminal. */
export function toJson(value: unknown): string {
  return JSON.stringify(value).replace(controls, (character) =>
    character.replace(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`),
  );
}

/** Replaces control characters, which could otherwise control the terminal. */
export function stripControlChars(text: string): string {
  return text.replace(controls, '\ufffd');
}

/** The same for a text of several lines. */
export function stripControlCharsInLines(text: string): string {
  return text.split('\n').map(stripControlChars).join('\n');
}

/** The first 80 bytes of a key or a value as text, without control characters. */
export function printable(bytes: Uint8Array): string {
  const shown = stripControlChars(new TextDecoder().decode(bytes.subarray(0, 80)));
  return bytes.length > 80 ? `${shown}…` : shown === '' ? '(the empty key)' : shown;
}

/** Breaks a text into lines, between words. Without a width, as for a pipe, it stays as it is. */
export function wrapped(text: string, width = 0): string {
  if (width === 0) return text;
  return text.replace(new RegExp(`(.{1,${width}})(?:[ \n]|$)`, 'g'), '$1\n').trimEnd();
}

/** Aligns the columns. The last one is not padded. */
export function table(rows: readonly (readonly string[])[], gap = 2): string {
  const widths: number[] = [];
  for (const row of rows) {
    row.forEach((cell, at) => (widths[at] = Math.max(widths[at] ?? 0, cell.length)));
  }
  return rows
    .map((row) =>
      row
        .map((cell, at) => (at === row.length - 1 ? cell : cell.padEnd((widths[at] ?? 0) + gap)))
        .join(''),
    )
    .join('\n');
}
