/** What differs for a reducer on a path of the first release. Nothing of it is frozen. */
import type { Fingerprint } from '../../codec/fingerprint.js';
import type { PiecesOptions } from '../../codec/pieces.js';

export interface FirstRules {
  readonly encode: (state: unknown, options: PiecesOptions) => Iterable<Uint8Array>;
  readonly checksums: (lazy: Iterable<number | null>) => Iterable<number | null>;
  /** Null: the state can't be compared. */
  readonly fingerprint: (state: unknown) => Fingerprint | null;
  /** Replaces a result that can't be encoded, unless the program gave a request id. */
  readonly lostResult: Uint8Array;
}

/** The key under which `compat/` adds the rules to the codecs. */
export const firstRules = Symbol('first rules');

export function firstRulesOf(codecs: object = {}): FirstRules | undefined {
  return (codecs as { readonly [firstRules]?: FirstRules })[firstRules];
}
