/** A program can have a copy of the baseline beside this version. */
import { expect, it } from 'vitest';
import { baseline, current } from './versions.js';

type ErrorClass = new () => Error;

/** The constructors take different arguments, and `instanceof` looks only at the prototype. */
const errorOf = (type: ErrorClass): Error => Reflect.construct(Error, [], type);

it('instanceof recognizes each error that both versions export, in both directions', async () => {
  const recognized: Record<string, boolean> = {};
  for (const path of baseline.entryPoints.keys()) {
    if (!current.entryPoints.has(path)) continue;
    const before = await baseline.import<Record<string, ErrorClass>>(path);
    const now = await current.import<Record<string, ErrorClass>>(path);
    for (const [name, old] of Object.entries(before)) {
      const own = now[name];
      if (own === undefined || !Object.prototype.isPrototypeOf.call(Error, old)) continue;
      recognized[`${path} ${name}`] = errorOf(old) instanceof own && errorOf(own) instanceof old;
    }
  }
  expect(recognized).toHaveProperty(['rxraft/app Refused']);
  expect(Object.keys(recognized).filter((name) => !recognized[name])).toEqual([]);
});
