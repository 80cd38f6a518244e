/**
 * Gives a reducer the rules of the first release. Its state is not frozen and may change in place,
 * so each use of it takes one step.
 */
import { Fingerprint } from '../codec/fingerprint.js';
import { ReducerMachine } from '../reducer/machine.js';
import { piecesOfEncodedState } from '../reducer/state/first-snapshot.js';
import type { Applied } from '../replica/machine.js';
import type { CommandPosition } from '../state-machine/options.js';
import { lostResult } from './first-codecs.js';

type Bytes = Uint8Array;

/** A state with its own codec is not compared: equal states need not have equal bytes or fields. */
export class FirstMachine<State, Command, Result> extends ReducerMachine<State, Command, Result> {
  /** Of the command that is being applied. */
  private hasCustomId = false;

  /** A state that its own codec saves may have cycles and shared parts. */
  override get isMeasurable(): boolean {
    return !this.codecs.states;
  }

  override apply(bytes: Bytes, at: CommandPosition, hasCustomId = false): Applied {
    this.hasCustomId = hasCustomId;
    return { result: super.apply(bytes, at).result, isChanged: true };
  }

  override checksums(): Iterable<number | null> {
    return this.codecs.states ? [null] : [...super.checksums()];
  }

  override fingerprint(state: unknown = this.versions.state): Fingerprint | null {
    if (this.codecs.states) return null;
    const fingerprint = new Fingerprint(state);
    while (fingerprint.advance());
    return fingerprint;
  }

  override piecesOf(state: unknown): Iterable<Bytes> {
    const { states } = this.codecs;
    return captured(() =>
      states ? piecesOfEncodedState(new Uint8Array(states.encode(state))) : super.piecesOf(state),
    );
  }

  protected override get freezes(): boolean {
    return false;
  }

  protected override encodeResult(result: Result): Bytes {
    try {
      return super.encodeResult(result);
    } catch (error) {
      if (this.hasCustomId) throw error;
      return lostResult;
    }
  }
}

/** Makes all pieces now. An error is thrown when they are read, where the callers expect it. */
function captured(encode: () => Iterable<Bytes>): Iterable<Bytes> {
  try {
    return [...encode()];
  } catch (error) {
    return {
      [Symbol.iterator]: () => {
        throw error;
      },
    };
  }
}
