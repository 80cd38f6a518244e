/** `rxraft/adapters/recipes/settings` of the first release. */
import { map } from 'rxjs';
import * as current from '../../../recipes/settings.js';
import { currentPart, type Part } from '../../recipes/part.js';

export * from '../../../recipes/settings.js';

/** @deprecated Use `liveSettings` of `rxraft/recipes`. Here, `value$` emits a default at once. */
export function liveSettings<T extends object>(
  r: Part<current.Settings, current.SettingChange, current.SettingResult>,
  defaults: T,
  validate: Parameters<typeof current.liveSettings<T>>[2] = () => null,
): current.LiveSettings<T> {
  return {
    ...current.liveSettings(currentPart(r), defaults, validate),
    value$: (name) =>
      r
        .select(
          (state) => (Object.hasOwn(state, name) ? state[name] : undefined),
          (a, b) => a?.version === b?.version,
        )
        .pipe(
          map((setting) =>
            setting && validate(name, setting.value) === null
              ? (setting.value as T[typeof name])
              : defaults[name],
          ),
        ),
  };
}
