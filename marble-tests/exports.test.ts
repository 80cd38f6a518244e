/** Each entry point of the package exports the errors that it documents. */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { entryPoints } from './entry-points.js';

const root = fileURLToPath(new URL('..', import.meta.url));

const read = (file: string): string => readFileSync(`${root}/${file}`, 'utf8');

/** All error classes of the sources, by name. */
const errors = ['lib', 'adapters'].flatMap((folder) =>
  (readdirSync(`${root}/${folder}`, { recursive: true }) as string[])
    .filter((file) => file.endsWith('.ts'))
    .flatMap((file) => [...read(`${folder}/${file}`).matchAll(/ class (\w+) extends \w*Error /g)])
    .map(([, name = '']) => name),
);

it.each([...new Set(entryPoints.map(({ source }) => source))])(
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
