/** Checks that the files, headings, tests and functions that documents name exist. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const root = fileURLToPath(new URL('..', import.meta.url));
const read = (file: string): string => readFileSync(join(root, file), 'utf8');

/** The cells of the rows that begin with a number such as `A1` or `S1`. */
function rowsOf(text: string): string[][] {
  return text
    .split('\n')
    .filter((line) => /^\| [A-JS]\d+ \|/.test(line))
    .map((line) =>
      line
        .slice(1, -1)
        .split('|')
        .map((cell) => cell.trim()),
    );
}

const pages = ['README.md', ...readdirSync(join(root, 'docs')).map((name) => `docs/${name}`)];

describe.each(pages.filter((page) => page.endsWith('.md')))('%s', (page) => {
  it('has links to files and headings that exist', () => {
    const links = [...read(page).matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]+))?\)/g)];
    const missing = links.filter(([, path = '', heading]) => {
      const file = path === '' ? page : join(dirname(page), path);
      if (!existsSync(join(root, file))) return true;
      return heading !== undefined && !headingsOf(file).includes(heading);
    });
    expect(missing.map(([link]) => link)).toEqual([]);
  });
});

/** As GitHub links to them. */
function headingsOf(page: string): string[] {
  return [...read(page).matchAll(/^#+ (.*)$/gm)].map(([, title = '']) =>
    title
      .toLowerCase()
      .replace(/[^\w\- ]/g, '')
      .replaceAll(' ', '-'),
  );
}

it('README.md fits on one page', () => {
  expect(read('README.md').split('\n').length).toBeLessThan(135);
});

it('README.md links to each page of the manual', () => {
  const readme = read('README.md');
  const manual = pages.filter((page) => /^docs\/.*\.md$/.test(page));
  expect(manual.filter((page) => !readme.includes(`(${page})`))).toEqual([]);
});

it('docs/ARCHITECTURE.md quotes the node and its duties as they are', () => {
  const [node, machine, duty] =
    read('docs/ARCHITECTURE.md').match(/(?<=```ts\n)[^]*?(?=```)/g) ?? [];
  const codeOf = (text = 'missing'): string => text.replace(/\/\*\*[^]*?\*\/|\s+/g, '');
  expect(node).toContain('loop(');
  expect(codeOf(read('adapters/replica/node.ts'))).toContain(codeOf(node));
  expect(codeOf(read('adapters/replica/machine.ts'))).toContain(codeOf(machine));
  expect(read('adapters/replica/duties/duty.ts')).toContain(duty);
});

it.each(['README.md', 'docs/OPERATING.md'])('%s installs the file that npm pack makes', (page) => {
  const { version } = JSON.parse(read('package.json')) as { version: string };
  expect(new Set(read(page).match(/rxraft-\S+\.tgz/g))).toEqual(new Set([`rxraft-${version}.tgz`]));
});

describe('docs/RAFTBARE.md', () => {
  const text = read('docs/RAFTBARE.md');

  it('has names that exist', () => {
    const folders = [
      'lib',
      'adapters/clock',
      'adapters/replica',
      'adapters/storage',
      'adapters/storage/disk',
    ];
    const source = folders
      .flatMap((folder) => readdirSync(join(root, folder)).map((name) => `${folder}/${name}`))
      .filter((file) => file.endsWith('.ts'))
      .map(read)
      .join('\n');
    const known = new Set(source.match(/\w+/g));
    const [names = ''] = text.split('## Defects');
    const ours = [...names.matchAll(/^\| .* \| (.*) \|$/gm)].flatMap(([, cell = '']) =>
      [...cell.matchAll(/`([^`]+)`/g)].flatMap(([, code = '']) => code.match(/\w+/g) ?? []),
    );
    expect(ours.length).toBeGreaterThan(80);
    expect(ours.filter((name) => !known.has(name))).toEqual([]);
  });

  it('links each defect to its tests', () => {
    const defects = rowsOf(text);
    expect(defects).toHaveLength(21);
    for (const [number = '', , link = ''] of defects) {
      const [, file = ''] = /\(\.\.\/(.*)\)/.exec(link) ?? [];
      expect(read(file), file).toMatch(new RegExp(`\\b${number}\\b`));
    }
  });
});
