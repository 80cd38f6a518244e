/** Reads certificates, keys and tokens as editors, shells and secret stores save them. */
import { readFileSync, statSync } from 'node:fs';
import { lossyTextOf } from '../file-text.js';

/** A longer file of tokens or certificates is refused. */
const maxBytes = 16 << 20;

/** Comments may be in any encoding. Drops zero-width spaces, and the marks of joined files. */
export function readSecretText(path: string): string {
  if (statSync(path).size > maxBytes)
    throw new Error(`it has over ${maxBytes} bytes: give another file`);
  return lossyTextOf(readFileSync(path)).replace(/^[\ufeff\u200b]+/gm, '');
}

/**
 * The blocks whose label ends with `kind`, in the strict form of RFC 7468. Accepts indented, joined
 * and escaped lines, and skips lines that begin with #. Throws an Error with the cause.
 */
export function pemBlocks(text: string, kind: 'CERTIFICATE' | 'PRIVATE KEY'): string[] {
  const line = text.replace(/^[ \t]*#.*/gm, '').replace(/(?:\\[rn]|\s)+/g, ' ');
  const blocks = [...line.matchAll(/-----BEGIN ([A-Z\d ]+)-----(.*?)(?=-----(END)?|$)/g)]
    .filter(([, label]) => label?.endsWith(kind))
    .map(([block, label = '', body = '', end]) => {
      if (block.includes('ENCRYPTED '))
        throw new Error('it has a passphrase: remove it with openssl pkey');
      if (end === undefined) throw new Error('its END line is missing: copy the whole text');
      return pemOf(label, Buffer.from(body.replace(/[ \u200b]/g, ''), 'base64'));
    });
  if (blocks.length > 0) return blocks;
  if (line.trim() === '') throw new Error('it is empty');
  if (line.trim().startsWith('LS0tLS1')) throw new Error('it is base64: decode it with base64 -d');
  throw new Error(`it has no line -----BEGIN ${kind}-----: save the ${kind.toLowerCase()} as PEM`);
}

export function pemOf(label: string, bytes: Buffer): string {
  const lines = bytes.toString('base64').replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}
