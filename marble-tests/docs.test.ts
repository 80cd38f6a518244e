/** Checks that the files, headings, tests and functions that documents name exist. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const root = fileURLToPath(new URL('..', import.meta.url));
const read = (file: string): string => readFileSync(join(root, file), 'utf8');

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

it('the manual has at most 52,000 words, with the README and the changelog', () => {
  const text = ['README.md', 'CHANGELOG.md', ...manual].map(read).join('\n');
  expect(text.match(/\S+/g)?.length).toBeLessThanOrEqual(52_000);
});

it('the picture of adapters/README.md has each name of that folder', () => {
  const [, picture = ''] = /```text\n([^]*?)```/.exec(read('adapters/README.md')) ?? [];
  const names = readdirSync(join(root, 'adapters')).filter((name) => name !== 'README.md');
  expect(picture.match(/[\w-]+(?=\/)|[\w-]+\.ts/g)?.sort()).toEqual(names.sort());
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
    const release = /(?<![\d.])0\.[1-8](?!\.?\d| (?:m?s|seconds))|(?:earlier|older) release/gi;
    expect(prose.match(release)).toBeNull();
  },
);

it('docs/guides/install.md installs the file that npm pack makes, and so do the other pages', () => {
  const { version } = JSON.parse(read('package.json')) as { version: string };
  const names = pages.flatMap((page) => read(page).match(/rxraft-\S+\.tgz/g) ?? []);
  expect(new Set(names)).toEqual(new Set([`rxraft-${version}.tgz`]));
});

describe('docs/reference/raftbare.md', () => {
  const text = read('docs/reference/raftbare.md');

  it('has names that exist', () => {
    const folders = [
      'lib',
      'adapters/clock',
      'adapters/node/replica',
      'adapters/storage',
      'adapters/storage/disk',
    ];
    const source = folders
      .flatMap((folder) => readdirSync(join(root, folder)).map((name) => `${folder}/${name}`))
      .filter((file) => file.endsWith('.ts'))
      .map(read)
      .join('\n');
    const known = new Set(source.match(/\w+/g));
    const ours = [...text.matchAll(/^\| .* \| (.*) \|$/gm)].flatMap(([, cell = '']) =>
      [...cell.matchAll(/`([^`]+)`/g)].flatMap(([, code = '']) => code.match(/\w+/g) ?? []),
    );
    expect(ours.length).toBeGreaterThan(80);
    expect(ours.filter((name) => !known.has(name))).toEqual([]);
  });

  it('has a regression test for each of the 21 defects', () => {
    const defectsOf = {
      'paper/3-request-vote': [1],
      'paper/4-rules-for-servers': [16],
      'lib/replication': [2, 21],
      'lib/commitment': [3, 9, 12],
      'lib/compaction': [4, 8, 19],
      'lib/membership': [5, 10, 17],
      'lib/election': [6, 7],
      'lib/election-timers': [11],
      'lib/scenarios': [13, 20],
      'lib/calls': [14, 15],
      'lib/log': [18],
    };
    expect(text).toContain('21 known defects');
    expect(new Set(Object.values(defectsOf).flat()).size).toBe(21);
    for (const [file, numbers] of Object.entries(defectsOf)) {
      const source = read(`marble-tests/${file}.test.ts`);
      for (const number of numbers) expect(source, file).toMatch(new RegExp(`\\bS${number}\\b`));
    }
  });
});
