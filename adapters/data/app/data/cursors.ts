/**
 * Encrypts the cursors of pages, which have keys and indexed values of records that a query may
 * hide. AES-SIV (RFC 5297) gives equal texts for equal places, so equal pages stay equal.
 *
 * The leader stores the secret with its first write, so a cursor holds on each node, and after
 * restarts. Until then, as under a leader of 0.8, each node has a secret of its own.
 */
import { aessiv } from '@noble/ciphers/aes.js';
import { randomBytes } from '@noble/ciphers/utils.js';
import type { Key, Records } from '../../store/internal.js';
import { toBytes, toKey, valueOf } from '../../store/internal.js';
import { ownKeys } from './layout.js';
import type { Reader } from './reader.js';

/** A place is padded to a multiple of this, because its length says how alike two records are. */
const blockLength = 64;

/** A live page asks for the same texts at each run, and the cipher takes longer than its reads. */
const maxRemembered = 2000;

/** Texts have one character for each byte. `tag`: it must be the same for both directions. */
export class Cipher {
  private readonly remembered = new Map<string, string>();

  constructor(readonly secret: Key) {}

  encrypt(tag: string, place: string): string {
    return this.remember(`e${tag}\n${place}`, () => {
      const length = blockLength * Math.ceil((place.length + 1) / blockLength);
      const padded = `${place}\x80`.padEnd(length, '\0');
      return btoa(toKey(this.cipherFor(tag).encrypt(toBytes(padded))));
    });
  }

  /** Throws unless `encrypt` has made the cursor, with this secret and tag. */
  decrypt(tag: string, cursor: string): string {
    return this.remember(`d${tag}\n${cursor}`, () => {
      const padded = toKey(this.cipherFor(tag).decrypt(toBytes(atob(cursor))));
      return padded.slice(0, padded.lastIndexOf('\x80'));
    });
  }

  /** A short name for the text, against which a user can't test guesses. */
  digest(tag: string, text: string): string {
    return this.remember(`n${tag}\n${text}`, () =>
      btoa(toKey(this.cipherFor(tag, text).encrypt(new Uint8Array()).subarray(0, 9))),
    );
  }

  private cipherFor(...associated: string[]): ReturnType<typeof aessiv> {
    return aessiv(toBytes(this.secret), ...associated.map((text) => toBytes(text)));
  }

  private remember(key: string, compute: () => string): string {
    const { remembered } = this;
    const known = remembered.get(key);
    if (known !== undefined) return known;
    const text = compute();
    if (remembered.size >= maxRemembered) remembered.clear();
    if (key.length <= 8 * blockLength) remembered.set(key, text);
    return text;
  }
}

export class CursorSecrets {
  private readonly own = new Cipher(toKey(randomBytes(32)));
  private last = this.own;

  /** The query of the reader runs again when the secret is stored. */
  cipherOf(reader: Reader): Cipher {
    const record = reader.peek(ownKeys.cursors);
    if (record === null) {
      reader.keys.push(ownKeys.cursors);
      return this.own;
    }
    const secret = toKey(valueOf(record));
    if (secret !== this.last.secret) this.last = new Cipher(secret);
    return this.last;
  }

  /** The value that the leader has to store at `ownKeys.cursors`. Null: the data has one. */
  update(keys: Records): Uint8Array | null {
    return keys.get(ownKeys.cursors) === null ? toBytes(this.own.secret) : null;
  }
}
