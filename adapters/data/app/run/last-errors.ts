/** Keeps the last error texts of one piece of code, in memory. They may have users' data. */
import { stripControlCharsInLines } from '../../../codec/internal.js';
import { errorMessage } from '../../../errors.js';
import type { ErrorText } from '../../../node/replica/internal.js';
import type { ErrorFields } from '../wire/errors.js';
import { AppError } from '../wire/errors.js';

const maxTexts = 5;
const maxLength = 1000;
const maxCauses = 3;

export class LastErrors {
  /** The oldest first. */
  private readonly texts: ErrorText[] = [];

  constructor(private readonly ending: ErrorText['ending']) {}

  /** An equal text is only counted, so that a frequent error does not push out a rare one. */
  add(error: unknown, at: number): void {
    const { texts, ending } = this;
    const whole = textOf(error);
    const text = whole.length > maxLength ? `${whole.slice(0, maxLength)}…` : whole;
    const index = texts.findIndex((each) => each.text === text);
    const [known] = index < 0 ? [] : texts.splice(index, 1);
    // A slice would keep the whole of a long string in memory.
    const copy = known?.text ?? (JSON.parse(JSON.stringify(text)) as string);
    texts.push({ ending, text: copy, at, count: (known?.count ?? 0) + 1 });
    if (texts.length > maxTexts) texts.shift();
  }

  /** The newest first. */
  list(): ErrorText[] {
    return this.texts
      .map((each) => ({ ...each, text: stripControlCharsInLines(each.text) }))
      .reverse();
  }
}

export function codeAndMessage({ code, message }: ErrorFields): string {
  return message === code ? errorMessage(code) : `${code}: ${message}`;
}

/** Never throws, although the app may throw any value. */
function textOf(error: unknown): string {
  try {
    if (error instanceof AppError) return codeAndMessage(error);
    if (!(error instanceof Error)) return headOf(error);
    const lines = [headOf(error), ...(error.stack?.match(/^ {4}at .*/m) ?? [])];
    let { cause } = error;
    for (let depth = 0; depth < maxCauses && cause !== undefined; depth += 1) {
      lines.push(`caused by ${headOf(cause)}`);
      cause = cause instanceof Error ? cause.cause : undefined;
    }
    return lines.join('\n');
  } catch {
    return errorMessage(error);
  }
}

/** Some libraries throw plain objects with a message. */
function headOf(error: unknown): string {
  if (error instanceof Error) return `${error.name}: ${error.message}`;
  return errorMessage((error as Partial<Error> | null | undefined)?.message ?? error);
}
