/** Each entry point of the package exports the errors that it documents. */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const root = fileURLToPath(new URL('..', import.meta.url));

const read = (file: string): string => readFileSync(`${root}/${file}`, 'utf8');

const { exports } = JSON.parse(read('package.json')) as {
  exports: Record<string, string | { readonly default: string }>;
};

/** The sources of the entry points. */
const entryPoints = Object.values(exports).flatMap((target) =>
  typeof target === 'string' ? [] : [target.default.replace('./dist/', '').replace(/js$/, 'ts')],
);

/** All error classes of the sources, by name. */
const errors = ['lib', 'adapters'].flatMap((folder) =>
  (readdirSync(`${root}/${folder}`, { recursive: true }) as string[])
    .filter((file) => file.endsWith('.ts'))
    .flatMap((file) => [...read(`${folder}/${file}`).matchAll(/ class (\w+) extends \w*Error /g)])
    .map(([, name = '']) => name),
);

it.each([...new Set(entryPoints)])(
  '%s exports the errors that it throws or documents',
  async (entryPoint) => {
    expect(errors).toContain('ListenError');
    const named = errors.filter((name) =>
      new RegExp(`(?<!503 Service )\\b${name}\\b`).test(read(entryPoint)),
    );
    const exported = Object.keys((await import(`../${entryPoint}`)) as object);
    expect(named.filter((name) => !exported.includes(name))).toEqual([]);
  },
);
