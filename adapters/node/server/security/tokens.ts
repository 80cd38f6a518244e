/**
 * The bearer tokens of clients, from a file with a line for each: the token, the name of the
 * client, its role, and prefixes of keys. `# ` begins a comment; in a prefix, `%23` is a `#`.
 *
 *     4f6c1d0a9b3e5f72  web     write shop/ cart/
 *     a90c7e15d2b84f36  backup  read
 */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isDeepStrictEqual } from 'node:util';
import { ConfigError } from '../../../../lib/index.js';
import { errorMessage } from '../../../errors.js';
import type { Credential } from './rights.js';
import { parseRights, takesPrefixes } from './rights.js';
import { readSecretText } from './secret-text.js';

type Owner = Omit<Credential, 'address'>;

export class Tokens {
  /** By the digest of the token, so that the time of a search says nothing about a token. */
  private owners: ReadonlyMap<string, Owner>;

  /** Throws a ConfigError. */
  constructor(private readonly path: string) {
    this.owners = readTokens(path);
  }

  /** Reads the file again. Throws a ConfigError. */
  reload(): void {
    this.owners = readTokens(this.path);
  }

  /** The owner of the token in a request, or null. */
  identify({ headers, socket }: IncomingMessage): Credential | null {
    const token = /^bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1];
    const owner = token === undefined ? undefined : this.owners.get(digestOf(token));
    return owner === undefined ? null : { ...owner, address: socket.remoteAddress ?? '' };
  }
}

/** Throws a ConfigError, which names the line but not its text: that is a secret. */
function readTokens(path: string): ReadonlyMap<string, Owner> {
  let text: string;
  try {
    text = readSecretText(path);
  } catch (error) {
    throw new ConfigError('tokens', `${path} can't be read: ${errorMessage(error)}`);
  }
  const owners = new Map<string, Owner>();
  for (const [at, line] of text.split(/\r*\n|[\r\u0085\u2028\u2029]/).entries()) {
    if (/^\s*(#|$)/.test(line)) continue;
    const invalid = (hint: string): ConfigError =>
      new ConfigError('tokens', `line ${at + 1} of ${path} is invalid. ${hint}`);
    const entry = parseLine(line);
    if (typeof entry === 'string') throw invalid(entry);
    const { digest, owner } = entry;
    if (!isDeepStrictEqual(owners.get(digest) ?? owner, owner)) {
      throw invalid('An earlier line has the same token: give each line its own');
    }
    owners.set(digest, owner);
  }
  return owners;
}

/** Returns a hint for a line that is invalid, or that may grant more than its author meant. */
function parseLine(line: string): { readonly digest: string; readonly owner: Owner } | string {
  const [content = '', comment] = line.split(/\s(#.*)/);
  if (content.includes('\ufffd') || content.includes('\0')) return 'Save the file as UTF-8';
  const [token = '', name = '', ...words] = content.trim().split(/\s+/);
  const rights = parseRights(words.join(' '));
  if (!/^[\w.~+/=-]{16,}$/.test(token) || rights === null || rights.role === 'node') {
    return (
      'Write: a token of 16 or more letters and digits, a name, and metrics, routes, read, ' +
      'write or admin. Only read and write take prefixes'
    );
  }
  const hasAllKeys = rights.prefixes.length === 0 && takesPrefixes(rights.role);
  if (hasAllKeys && comment !== undefined && !/^#+\s+\S/.test(comment)) {
    return 'Write %23 for a # that begins a prefix, and "# text" for a comment';
  }
  if (words.some((word) => ['//', ';', '--'].includes(word))) {
    return 'Begin a comment with #. Percent-encode a prefix that is only //, ; or --';
  }
  if (['read', 'write'].includes(name) && name !== rights.role) {
    return 'It has two roles: write the name of the client after the token';
  }
  return { digest: digestOf(token), owner: { name, ...rights } };
}

function digestOf(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}
