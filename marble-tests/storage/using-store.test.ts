/** The order in which `usingStore` opens stores whose places it does not know. */
import { map, NEVER, startWith, Subject, switchMap } from 'rxjs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { lockingOpenings } from '../../adapters/storage/locking.js';
import { StoreError } from '../../adapters/storage/store.js';
import { usingStore } from '../../adapters/storage/using-store.js';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

const frameMs = 500;

const sleep = async (frames: number): Promise<void> => {
  if (frames > 0) await new Promise((resolve) => setTimeout(resolve, frames * frameMs));
};

interface Place {
  /** The frames that the first store of the place needs to open, and to close. */
  readonly opens?: number;
  readonly closes?: number;
  /** Another program holds the place until this frame. */
  readonly heldUntil?: number;
  readonly isDamaged?: boolean;
  /** A store of the program, which may have no lock. */
  readonly isOwn?: boolean;
}

/** Visits a place for each letter. Draws the stores that run, and `#` for an error. */
async function visit(route: string, places: Record<string, Place>): Promise<string> {
  const held = new Set<string>();
  const used = new Set<string>();
  const open = async (name: string) => {
    const { opens = 0, closes = 0, heldUntil = 0, isDamaged = false } = places[name] ?? {};
    if (isDamaged) throw new StoreError('damaged', name, 'damaged');
    if (held.has(name) || Date.now() < heldUntil * frameMs) {
      throw new StoreError('locked', name, 'held');
    }
    const pace = used.has(name) ? 0 : 1;
    held.add(name);
    used.add(name);
    await sleep(pace * opens);
    return { name, close: () => sleep(pace * closes).then(() => void held.delete(name)) };
  };
  const drawn = Array.from(route, () => '-');
  const draw = (letter: string): void => void (drawn[Date.now() / frameMs] = letter);
  const route$ = new Subject<string>();
  const subscription = route$
    .pipe(
      map((name) => () => {
        const opening = open(name);
        if (!places[name]?.isOwn) lockingOpenings.add(opening);
        return opening;
      }),
      switchMap((each) => usingStore(each, ({ name }) => NEVER.pipe(startWith(name)))),
    )
    .subscribe({ next: draw, error: () => draw('#') });
  for (const letter of route) {
    if (letter !== '-') route$.next(letter);
    await vi.advanceTimersByTimeAsync(frameMs);
  }
  subscription.unsubscribe();
  await vi.runAllTimersAsync();
  expect([...held]).toEqual([]);
  return drawn.join('');
}

const slow = { opens: 100 };

it.each<[string, Record<string, Place>, string, string]>([
  ['another place waits a second for one that still opens', { r: slow }, 'rb----', '---b--'],
  ['later places do not wait for it again', { r: slow }, 'rb---g', '---b-g'],
  ['the same place opens after a short opening', { r: { opens: 2 } }, 'rr----', '--r---'],
  ['the same place opens after a long opening', { r: { opens: 8 } }, 'rr--------', '--------r-'],
  ['a store of the program is awaited', { r: { opens: 6, isOwn: true } }, 'rb------', '------b-'],
  ['a store that has opened is closed first', { r: { closes: 6 } }, 'rbg------', 'r------g-'],
  ['a place of another program is refused', { b: { heldUntil: 9 } }, 'rb--', 'r#--'],
  ['a held place is tried each second', { r: slow, b: { heldUntil: 6 } }, 'rb-------', '-------b-'],
  [
    'a held place is refused in the end',
    { r: { opens: 6 }, b: { heldUntil: 99 } },
    'rb------',
    '------#-',
  ],
  [
    'a held place is not tried after leaving',
    { r: slow, b: { heldUntil: 99 } },
    'rb--g---',
    '-----g--',
  ],
  ['other errors are not held up', { r: slow, b: { isDamaged: true } }, 'rb---', '---#-'],
])('%s', async (_, places, route, expected) => {
  expect(await visit(route, places)).toBe(expected);
});
