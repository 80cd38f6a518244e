/** Checks that the files, headings, tests and functions that documents name exist. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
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

const manual = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
  .map((name) => `docs/${name.replaceAll(sep, '/')}`)
  .filter((page) => page.endsWith('.md') && !page.startsWith('docs/reference/api/'));
const pages = ['README.md', 'CHANGELOG.md', 'adapters/README.md', ...manual];

describe.each(pages)('%s', (page) => {
  it('has links to files and headings that exist', () => {
    const links = [...read(page).matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]+))?\)/g)];
    const missing = links.filter(([, path = '', heading]) => {
      const file = path === '' ? page : join(dirname(page), path);
      if (!existsSync(join(root, file))) return true;
      return heading !== undefined && !headingsOf(file).includes(heading);
    });
    expect(missing.map(([link]) => link)).toEqual([]);
  });

  // These are no links, because the package has the manual but not the tests.
  it('names tests that exist', () => {
    const paths = read(page).match(/(?<=`)marble-tests\/[^`]*(?=`)/g) ?? [];
    expect(paths.filter((path) => !existsSync(join(root, path)))).toEqual([]);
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

it('the index links to each page of the manual', () => {
  const index = read('docs/README.md');
  const unlisted = manual.filter((page) => !index.includes(`(${page.slice('docs/'.length)})`));
  expect(unlisted).toEqual(['docs/README.md']);
});

it.each(manual.filter((page) => page.startsWith('docs/guides/')))(
  '%s names no earlier release',
  (page) => {
    const prose = read(page).replace(/^```[^]*?^```/gm, '');
    const release = /(?<![\d.])0\.[1-6](?!\.?\d| (?:m?s|seconds))|(?:earlier|older) release/gi;
    expect(prose.match(release)).toBeNull();
  },
);

it('docs/internals/architecture.md quotes the node and its duties as they are', () => {
  const [node, machine, duty] =
    read('docs/internals/architecture.md').match(/(?<=```ts\n)[^]*?(?=```)/g) ?? [];
  const codeOf = (text = 'missing'): string => text.replace(/\/\*\*[^]*?\*\/|\s+/g, '');
  expect(node).toContain('loop(');
  expect(codeOf(read('adapters/replica/node.ts'))).toContain(codeOf(node));
  expect(codeOf(read('adapters/replica/machine.ts'))).toContain(codeOf(machine));
  expect(read('adapters/replica/duties/duty.ts')).toContain(duty);
});

it.each(['README.md', 'docs/guides/cluster.md'])(
  '%s installs the file that npm pack makes',
  (page) => {
    const { version } = JSON.parse(read('package.json')) as { version: string };
    expect(new Set(read(page).match(/rxraft-\S+\.tgz/g))).toEqual(
      new Set([`rxraft-${version}.tgz`]),
    );
  },
);

describe('docs/reference/raftbare.md', () => {
  const text = read('docs/reference/raftbare.md');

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

  it('names the tests of each defect', () => {
    const defects = rowsOf(text);
    expect(defects).toHaveLength(21);
    for (const [number = '', , cell = ''] of defects) {
      const [, file = ''] = /`(.*?)`/.exec(cell) ?? [];
      expect(read(file), file).toMatch(new RegExp(`\\b${number}\\b`));
    }
  });
});
