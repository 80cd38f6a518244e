/** `rxraft/adapters/recipes/slices` of the first release. */
import * as current from '../../../recipes/slices.js';
import { currentPart, type Part } from '../../recipes/part.js';

export type { Slice, SliceCommand, SlicesState } from '../../../recipes/slices.js';
export {
  /** @deprecated Import it from `rxraft/recipes`. */
  slices,
} from '../../../recipes/slices.js';

type Slices = Parameters<typeof current.slices>[0];

/** @deprecated Use `slice` of `rxraft/recipes`. */
export function slice<S extends Slices, Name extends keyof S & string>(
  whole: Part<current.SlicesState<S>, current.SliceCommand<keyof S & string>, unknown>,
  parts: S,
  name: Name,
): ReturnType<typeof current.slice<S, Name>> {
  return current.slice(currentPart(whole), parts, name);
}
