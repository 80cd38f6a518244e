/** `rxraft/adapters/recipes/effects` of the first release. */
import type { Observable } from 'rxjs';
import * as current from '../../../recipes/effects.js';
import { currentPart, type Part } from '../../recipes/part.js';

export * from '../../../recipes/effects.js';

/** @deprecated Use `effects` of `rxraft/recipes`. */
export function effects<State, Command, Result>(
  r: Part<current.WithEffects<State, Command>, current.EffectCommand<Command>, Result | null>,
  handle: Parameters<typeof current.effects<State, Command, Result>>[1],
): Observable<never> {
  return current.effects(currentPart(r), handle);
}
