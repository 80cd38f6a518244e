/**
 * All nodes watch and change some settings. `settings.log` has these lines, with times in
 * microseconds by the clock of the machine, which all processes share:
 *
 *     ["received", name, version, value, id, run]  a process has received a value
 *     ["read", name, version, value, begin]       a linearizable read
 *     ["set", name, version, value, begin, end, expected]    acknowledged; null: expected nothing
 *     ["refused", name, version, begin]           the version has changed before
 */
import process from 'node:process';
import { catchError, EMPTY, exhaustMap, from, interval, merge, tap } from 'rxjs';
import { liveSettings, SettingChanged } from 'rxraft/recipes';

const defaults = { pace: 'none', color: 'none' };
const names = Object.keys(defaults);
const editMs = 150;

/** One in so many changes expects no version. */
const blindEvery = 4;

function clock() {
  return Number(process.hrtime.bigint() / 1000n);
}

export function useSettings(settings, { note, run, alarm }) {
  const live = liveSettings(settings, defaults);
  const received$ = merge(
    ...names.map((name) =>
      live.value$(name).pipe(
        tap((value) => {
          const present = live.value(name);
          if (present !== value) alarm(`${name} is ${present}, but its stream has ${value}`);
          const version = settings.state[name]?.version ?? 0;
          note('settings', 'received', name, version, value, settings.id, run);
        }),
      ),
    ),
  );
  let edits = 0;
  /** Yields lines, so that nothing is written after unsubscribing. */
  async function* edit() {
    edits += 1;
    const value = `${run}, edit ${edits}`;
    const name = names[edits % names.length];
    const readAt = clock();
    const found = await live.read(name);
    yield ['read', name, found.version, found.value, readAt];
    const expected = edits % blindEvery === 0 ? null : found.version;
    const setAt = clock();
    try {
      const version = await live.set(name, value, expected ?? undefined);
      yield ['set', name, version, value, setAt, clock(), expected];
    } catch (error) {
      if (!(error instanceof SettingChanged)) throw error;
      yield ['refused', name, error.version, setAt];
    }
  }
  const edited$ = interval(editMs).pipe(
    exhaustMap(() =>
      from(edit()).pipe(
        tap((line) => note('settings', ...line)),
        catchError(() => EMPTY),
      ),
    ),
  );
  return { received$, edited$ };
}
