/** Formats text for a terminal: tables, and text without control characters. */
import { textCodec } from './values.js';

const controls = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** The joiners that Persian and Indic words and many emoji need. Elsewhere they are invisible. */
const joiners = [
  /(?<=[\u0600-\u0dff])[\u200c\u200d](?=[\u0600-\u0dff])/u,
  /(?<=\p{Extended_Pictographic}(?:\p{EMod}|\ufe0f)?)\u200d(?=\p{Extended_Pictographic})/u,
].map(({ source }) => source);
const unprintable = new RegExp(`(?!${joiners.join('|')})${controls.source}|\\p{Cs}`, 'gu');

function escaped(character: string): string {
  return character.replace(
    /[^]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** One line. JSON.stringify alone leaves some characters that control a terminal. */
export function toJson(value: unknown): string {
  return JSON.stringify(value).replace(controls, escaped);
}

/** Writes control characters as `\u001b`: they could otherwise control the terminal. */
export function stripControlChars(text: string): string {
  return text.replace(unprintable, escaped);
}

/** The same for a text of several lines. */
export function stripControlCharsInLines(text: string): string {
  return text.split('\n').map(stripControlChars).join('\n');
}

type TextOrBase64 = string | { readonly base64: string };

/** Base64 if the bytes are not UTF-8. */
export function textOrBase64(bytes: Uint8Array): TextOrBase64 {
  try {
    return textCodec.decode(bytes);
  } catch {
    return { base64: btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join('')) };
  }
}

/** Plain text, or JSON where that would be invisible or ambiguous. */
export function toText(bytes: TextOrBase64): string {
  const isPlain =
    typeof bytes === 'string' &&
    stripControlChars(bytes) === bytes &&
    !/^($|"|\{"base64")/.test(bytes);
  return isPlain ? bytes : toJson(bytes);
}

const emptyKey = '(the empty key)';

/** A whole key or value in one line. Different bytes give different texts. */
export function printable(bytes: Uint8Array): string {
  const text = textOrBase64(bytes);
  return text === '' ? emptyKey : text === emptyKey ? toJson(text) : toText(text);
}

/** The same for a key that other words follow: it is quoted if it has a space. */
export function printableWord(bytes: Uint8Array): string {
  const text = textOrBase64(bytes);
  return typeof text === 'string' && /\s/.test(text) ? toJson(text) : printable(bytes);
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

/** Such as `1 record` or `1,200 records`. */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`;
}
