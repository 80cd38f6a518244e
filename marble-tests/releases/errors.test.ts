/** A program can have a copy of a release beside this version. */
import { expect, it } from 'vitest';
import { current, releasesWithStateCodec } from './versions.js';

type ErrorClass = new () => Error;

/** The constructors take different arguments, and `instanceof` looks only at the prototype. */
const errorOf = (type: ErrorClass): Error => Reflect.construct(Error, [], type);

it.each(releasesWithStateCodec)(
  'instanceof recognizes each error of $number, and that release recognizes the new ones',
  async (release) => {
    const recognized: Record<string, boolean> = {};
    for (const path of release.entryPoints.keys()) {
      const before = await release.import<Record<string, ErrorClass>>(path);
      const now = await current.import<Record<string, ErrorClass>>(path);
      for (const [name, old] of Object.entries(before)) {
        if (!Object.prototype.isPrototypeOf.call(Error, old)) continue;
        const own = now[name] as ErrorClass;
        recognized[`${path} ${name}`] = errorOf(old) instanceof own && errorOf(own) instanceof old;
      }
    }
    expect(recognized).toHaveProperty(['rxraft/app Refused']);
    expect(Object.keys(recognized).filter((name) => !recognized[name])).toEqual([]);
  },
);
