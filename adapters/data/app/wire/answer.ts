/** What a command or query has come to, and its text in a frame. */
import { DecodeError } from '../../../codec/index.js';
import type { AppError, ErrorFields } from './errors.js';
import { parseJson, writeJson } from './json.js';

export type Answer =
  /** Without `json`, the value is undefined. */
  | { readonly type: 'result' | 'next'; readonly json: string | undefined }
  | { readonly type: 'error'; readonly error: ErrorFields };

export function failure(error: AppError): Answer {
  return { type: 'error', error: error.toJSON() };
}

const heads = {
  nothing: '"type":"result",',
  value: '"type":"result","value":',
  error: '"type":"error","error":',
};

/**
 * The fields of its frame, each with a comma after it. Nodes also store and exchange the outcome of
 * a command as this text, so its form must not change.
 */
export function encodeAnswer(answer: Answer): string {
  if (answer.type === 'error') return `${heads.error}${writeJson(answer.error)},`;
  return `"type":"${answer.type}",${answer.json === undefined ? '' : `"value":${answer.json},`}`;
}

/** For the answer to a command. Throws if the text is none. */
export function decodeAnswer(text: string): Answer {
  const { nothing, value, error } = heads;
  if (text === nothing) return { type: 'result', json: undefined };
  if (text.startsWith(value)) return { type: 'result', json: text.slice(value.length, -1) };
  if (!text.startsWith(error)) throw new DecodeError('the outcome of a command is invalid');
  return { type: 'error', error: parseJson(text.slice(error.length, -1)) as ErrorFields };
}
