/** The `about` of a member as a text, for its announcements and for its note in the log. */
import { ConfigError } from '../../../lib/index.js';
import { valueCodec } from '../../codec/index.js';
import { errorMessage } from '../../errors.js';
import { maxAboutBytes } from './limits.js';

const values = valueCodec<unknown>();

/** Each character stands for a byte. Throws a ConfigError. */
export function encodeAbout(about: unknown): string {
  try {
    const bytes = values.encode(about);
    if (bytes.length <= maxAboutBytes) return String.fromCharCode(...bytes);
    throw new RangeError(`it has more than ${maxAboutBytes} bytes: put the rest into the state`);
  } catch (error) {
    throw new ConfigError('about', errorMessage(error));
  }
}

/** Throws a DecodeError. */
export function decodeAbout(text: string): unknown {
  return values.decode(Uint8Array.from(text, (character) => character.charCodeAt(0)));
}

export function isAbout(text: string): boolean {
  try {
    decodeAbout(text);
    return !/[\u0100-\uffff]/.test(text);
  } catch {
    return false;
  }
}
