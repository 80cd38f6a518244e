/** `instanceof` gives the same answer for an error of another copy of the package. */
import { build } from 'esbuild';
import { describe, expect, it } from 'vitest';
import { entryPointsOf } from '../entry-points.js';
import { RequestError } from '../../adapters/errors.js';
import { root, secondCopy } from './second-copy.js';

type ErrorClass = new (...parts: unknown[]) => Error;

// Angular needs its compiler to load. It exports only the errors of `rxraft/app`.
const entryPoints = entryPointsOf(root).flatMap(({ path, source }) =>
  path === './angular' ? [] : { path, file: `./${source}` },
);
const copies = secondCopy(
  entryPoints.map(({ file }, at) => `export * as m${at} from '${file}';`).join('\n'),
) as Record<string, Record<string, ErrorClass>>;

/** Each exported error class once, with that of the other copy. */
const classes: { name: string; own: ErrorClass; other: ErrorClass }[] = [];
for (const [at, { path, file }] of entryPoints.entries()) {
  const module = (await import(/* @vite-ignore */ root + file)) as Record<string, ErrorClass>;
  for (const [name, own] of Object.entries(module)) {
    if (!Object.prototype.isPrototypeOf.call(Error, own)) continue;
    if (classes.some((each) => each.own === own)) continue;
    const other = copies[`m${at}`]?.[name] as ErrorClass;
    classes.push({ name: `${name} of rxraft${path.slice(1)}`, own, other });
  }
}

/** The constructors take different arguments, and `instanceof` looks only at the prototype. */
const errorOf = (type: ErrorClass): Error => Reflect.construct(Error, [], type);

/** The names of the classes that an error is an instance of, in one of the copies. */
const classesOf = (error: unknown, copy: 'own' | 'other'): string[] =>
  classes.filter((each) => error instanceof each[copy]).map(({ name }) => name);

it('finds the classes, among them two that are named Refused', () => {
  expect(classes.length).toBeGreaterThanOrEqual(27);
  expect(classes.filter(({ name }) => name.startsWith('Refused '))).toHaveLength(2);
});

describe.each(classes)('$name', ({ own, other }) => {
  const inherited = classes
    .filter((each) => Object.prototype.isPrototypeOf.call(each.own.prototype, errorOf(own)))
    .map(({ name }) => name);

  it('is an instance of its class and its base classes in both copies, and of no other', () => {
    expect(other).not.toBe(own);
    for (const error of [errorOf(own), errorOf(other)]) {
      expect(classesOf(error, 'own')).toEqual(inherited);
      expect(classesOf(error, 'other')).toEqual(inherited);
    }
  });

  it('has subclasses that match only their own instances', () => {
    class Mine extends own {}
    class Child extends Mine {}
    class Theirs extends other {}
    const errors = [own, other, Mine, Child, Theirs].map(errorOf);
    expect(errors.map((each) => each instanceof Mine)).toEqual([false, false, true, true, false]);
    expect(errors.map((each) => each instanceof Theirs).indexOf(true)).toBe(4);
    expect(classesOf(errorOf(Child), 'other')).toEqual(inherited);
    expect(classesOf(errorOf(Theirs), 'own')).toEqual(inherited);
  });

  it('has no enumerable field for that', () => {
    const parts = [own, own.prototype as object, errorOf(own)];
    expect(Reflect.ownKeys(Object.assign({}, ...parts) as object)).toEqual([]);
  });
});

it.each<[string, unknown]>([
  ['null', null],
  ['a text', 'NotLeader'],
  ['an object without a prototype', Object.create(null)],
  ['an object that inherits from one', Object.create(Object.create(null) as object)],
  ['a foreign error with one of our names', Object.assign(new Error(), { name: 'NotLeader' })],
  ['a class', RequestError],
  ['the prototype of a class', RequestError.prototype],
])('%s is an instance of no class', (_, value) => {
  expect(classesOf(value, 'own')).toEqual([]);
});

it('a bundler drops the classes that a program does not use', async () => {
  const { outputFiles } = await build({
    stdin: { contents: "export { NotLeader } from './adapters/errors.ts';", resolveDir: root },
    bundle: true,
    format: 'esm',
    write: false,
  });
  const kept = [...(outputFiles[0]?.text ?? '').matchAll(/(\w+) = class/g)].map(([, name]) => name);
  expect(kept).toEqual(['RequestError', 'NotLeader']);
});
