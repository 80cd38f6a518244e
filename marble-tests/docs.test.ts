/** Checks that the files, headings, tests and functions that documents name exist. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';

const root = fileURLToPath(new URL('..', import.meta.url));
const read = (file: string): string => readFileSync(join(root, file), 'utf8');

/** The cells of the rows that begin with a number such as `A1`, `S1` or `7`. */
function rowsOf(text: string): string[][] {
  return text
    .split('\n')
    .filter((line) => /^\| [A-JS]?\d+ \|/.test(line))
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
  expect(read('README.md').split('\n').length).toBeLessThan(200);
});

describe('docs/KNOWN-FAILURES.md', () => {
  /** The failures of other systems, by section. */
  const numbers = {
    A: [1, 2, 3, 4, 5, 7, 8, 10, 11, 12, 14],
    B: [1, 2, 3, 4, 5, 7, 8, 9, 11, 12, 15, 16, 17, 20, 22, 23],
    C: [1, 2, 3, 5, 6, 7, 8, 10, 11, 12, 15, 16],
    D: [1, 2, 3, 4, 6, 7, 8, 11, 12, 13, 14, 16, 18, 19, 20],
    E: [1, 2, 3, 4, 6, 7, 9, 10, 11, 12, 13, 15, 17],
    F: [1, 2, 3, 4, 6, 7, 8, 10, 11, 12],
    G: [1, 2, 3, 4, 5, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17],
    H: [1, 2, 3, 4, 6, 8, 9, 10, 12, 13, 14, 15, 16, 17, 19, 20],
    I: [1, 2, 3, 5, 6, 7, 8, 9, 10, 12, 13, 14, 15],
    J: [1, 2, 3, 4, 5, 6, 7, 8, 9],
  };
  const text = read('docs/KNOWN-FAILURES.md');
  const rows = rowsOf(text);
  const applying = rows.filter(([, , tests = '']) => !tests.startsWith('does not apply: '));

  it('has every known failure, and then every bug, once and in order', () => {
    const failures = Object.entries(numbers).flatMap(([section, list]) =>
      list.map((number) => `${section}${number}`),
    );
    const bugs = rows.slice(failures.length).map((_, at) => String(at + 1));
    expect(rows.map(([number]) => number)).toEqual([...failures, ...bugs]);
    const counts = [failures.length, bugs.length, rows.length - applying.length];
    expect(text.match(/\b\d+(?= (?:failures of|bugs of|of the first))/g)?.map(Number)).toEqual(
      counts,
    );
  });

  it.each([
    ['test', 2, 'texts'],
    ['guard', 3, 'declared'],
  ] as const)('names an existing %s for each', (_, column, kind) => {
    const missing = applying.flatMap(([number, ...cells]) => {
      const references = referencesOf(cells[column - 1] ?? '');
      if (references.length === 0) return [`${number}: none`];
      return references
        .filter(({ file, name }) => !namesOf(file)[kind].has(name))
        .map(({ file, name }) => `${number}: ${file}: ${name}`);
    });
    expect(missing).toEqual([]);
  });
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

interface Reference {
  readonly file: string;
  readonly name: string;
}

/** What a cell names: "[text](../file) `title or function`". */
function referencesOf(cell: string): Reference[] {
  return [...cell.matchAll(/\]\(\.\.\/([^)]+)\) `([^`]+)`/g)].map(([, file = '', name = '']) => ({
    file,
    name,
  }));
}

interface Names {
  readonly texts: ReadonlySet<string>;
  readonly declared: ReadonlySet<string>;
}

const known = new Map<string, Names>();

/** The texts in a source file, and the names of what it declares. */
function namesOf(file: string): Names {
  const before = known.get(file);
  if (before !== undefined) return before;
  const source = ts.createSourceFile(file, read(file), {
    languageVersion: ts.ScriptTarget.Latest,
    jsDocParsingMode: ts.JSDocParsingMode.ParseNone,
  });
  const texts = new Set<string>();
  const declared = new Set<string>();
  const visit = (node: ts.Node): void => {
    if (ts.isStringLiteralLike(node)) texts.add(node.text);
    if (ts.isTemplateExpression(node)) texts.add(node.getText(source).slice(1, -1));
    if (ts.isConstructorDeclaration(node)) declared.add('constructor');
    const isNamed =
      ts.isFunctionDeclaration(node) ||
      ts.isMethodDeclaration(node) ||
      ts.isGetAccessor(node) ||
      ts.isPropertyDeclaration(node) ||
      ts.isVariableDeclaration(node) ||
      ts.isClassDeclaration(node);
    if (isNamed && node.name !== undefined) declared.add(node.name.getText(source));
    ts.forEachChild(node, visit);
  };
  visit(source);
  const names = { texts, declared };
  known.set(file, names);
  return names;
}
