import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const folder = fileURLToPath(new URL('../../../adapters/node/replica', import.meta.url));

it('the files of replica/ have no import cycle, not even of types', () => {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const unvisited = new Set(names.filter((name) => name.endsWith('.ts')));
  expect(unvisited).toContain('node.ts');
  const cyclesFrom = (file: string, path: readonly string[]): string[] => {
    if (path.includes(file)) return [[...path.slice(path.indexOf(file)), file].join(' → ')];
    if (!unvisited.delete(file)) return [];
    const imports = readFileSync(join(folder, file), 'utf8').matchAll(/'(\.[^']*)\.js'/g);
    return [...imports].flatMap(([, name = '']) =>
      cyclesFrom(join(dirname(file), `${name}.ts`), [...path, file]),
    );
  };
  expect(names.flatMap((name) => cyclesFrom(name, []))).toEqual([]);
});
