/**
 * Vitest strips types, so an assertion on a type can't fail while its test runs. This test compiles
 * the files that have such assertions. It ignores errors in other files.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';

const root = fileURLToPath(new URL('..', import.meta.url));
const tsc = join(root, 'node_modules/.bin/tsc');
/** It is in the project, so that its files can import Vitest. */
const scratch = 'tmp/type-assertions';

const falseAssertions = [
  ['expectTypeOf(1).toEqualTypeOf<string>();', 'TS2344'],
  ["assertType<number>('1');", 'TS2345'],
  ['// @ts-expect-error\nMath.abs(1);', 'TS2578'],
] as const;

function filesWithAssertions(folder: string): string[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .map((name) => join(folder, name))
    .filter((file) => /\.[cm]?tsx?$/.test(file) && !file.includes('node_modules'))
    .filter((file) => file !== relative(root, fileURLToPath(import.meta.url)))
    .filter((file) =>
      /expectTypeOf|assertType|@ts-expect-error/.test(readFileSync(join(root, file), 'utf8')),
    );
}

const tests = ['marble-tests', 'examples'].flatMap(filesWithAssertions);
let errors: string[] = [];

const errorsIn = (file: string): string[] => errors.filter((text) => text.startsWith(`${file}(`));

beforeAll(() => {
  mkdirSync(join(root, scratch), { recursive: true });
  for (const [code, error] of falseAssertions) {
    const name = /^\w+/.exec(code)?.[0] ?? '';
    writeFileSync(join(root, scratch, `${error}.ts`), `import { ${name} } from 'vitest';\n${code}`);
  }
  const files = [...tests, ...filesWithAssertions(scratch)].map((file) => join(root, file));
  const config = { extends: join(root, 'tsconfig.json'), include: [], files };
  writeFileSync(join(root, scratch, 'tsconfig.json'), JSON.stringify(config));
  const { stdout } = spawnSync(tsc, ['-p', scratch, '--pretty', 'false'], {
    cwd: root,
    encoding: 'utf8',
  });
  // The further lines of an error are indented.
  errors = stdout.split(/\n(?! )/);
});

afterAll(() => rmSync(join(root, scratch), { recursive: true }));

it.each(tests)('%s compiles', (file) => {
  expect(errorsIn(file)).toEqual([]);
});

it.each(falseAssertions)('finds and refuses the false assertion %j', (_, error) => {
  expect(errorsIn(`${scratch}/${error}.ts`)).toEqual([expect.stringContaining(error)]);
});

it('the scripts run TypeScript 7, although TypeScript 6 also has a tsc', () => {
  expect(execFileSync(tsc, ['--version'], { encoding: 'utf8' })).toMatch(/^Version 7\./);
});
