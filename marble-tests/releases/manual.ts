/** What the user docs of the baseline show. All of it is read from git. */
import { execFileSync } from 'node:child_process';
import { basename, dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { baselineNumber, releaseCommits } from './published.js';

const cwd = fileURLToPath(new URL('../../', import.meta.url));
const commit = releaseCommits.get(baselineNumber) ?? '';
const git = (...args: string[]): string => execFileSync('git', args, { cwd, encoding: 'utf8' });
const linesOf = (text: string): string[] => text.trimEnd().split('\n');

/** The lines of a file in `report/`, which the baseline's own gate has checked. */
export function reportOfBaseline(name: string): string[] {
  return linesOf(git('show', `${commit}:marble-tests/releases/report/${name}.txt`));
}

export interface Manual {
  /** The examples and the blocks of the pages, by path. Each page has a folder. */
  readonly programs: ReadonlyMap<string, string>;
  /** The exports that a program imports, or that a page has in backticks. */
  readonly names: readonly { readonly path: string; readonly name: string }[];
  /** The lines of the report of flags whose command and flag the manual shows. */
  readonly flags: readonly string[];
}

export function readManual(): Manual {
  const places = ['README.md', 'docs/guides', 'docs/reference', 'examples'];
  const files = linesOf(git('ls-tree', '-r', '--name-only', commit, ...places)).map(
    (path) => [path, git('show', `${commit}:${path}`)] as const,
  );
  const pages = files.filter(([path]) => path.endsWith('.md'));
  const programs = new Map([
    ...files.filter(([path]) => /\.(tsx?|mjs)$/.test(path)),
    ...pages.flatMap(([path, text]) =>
      programsIn(`${dirname(path)}/${basename(path, '.md')}`, text),
    ),
  ]);

  const text = files.map(([, each]) => each).join('\n');
  const spans = pages.flatMap(([, page]) => page.replace(/```[^]*?```/g, '').match(/`.+?`/g) ?? []);
  // A plain word, such as `read`, counts only at the beginning of its backticks.
  const mentioned = new Set(
    spans.flatMap((span) => span.match(/(?<=^`)\w+(?=[`(<.])|\w*[A-Z]\w*/g) ?? []),
  );
  const imported = new Set(
    [...text.matchAll(/\{([^{}]*)\} from '(rxraft.*?)'/g)].flatMap(([, list = '', path]) =>
      list.split(/\W+/).map((name) => `${path} ${name}`),
    ),
  );
  const names = exportsOfBaseline().filter(
    ({ path, name }) => mentioned.has(name) || imported.has(`${path} ${name}`),
  );

  const words = new Set(text.match(/[\w-]+/g));
  const flags = reportOfBaseline('flags').filter((fact) => {
    const [command, flag] = partsOf(fact);
    return [...command.split(' '), flag ?? 'rxraft'].every((word) => words.has(word));
  });
  return { programs, names, flags };
}

/** Splits a line of the report of flags, such as `rxraft get --at VALUE`. */
export function partsOf(fact: string): [command: string, flag: string | undefined] {
  const [, command = '', flag] = /^(.*?) (?:runs with|(-\S+|RXRAFT_\w+))/.exec(fact) ?? [];
  return [command, flag];
}

/** A block without imports continues the one before it. A first comment names the file. */
function programsIn(folder: string, page: string): [path: string, code: string][] {
  const programs: [string, string][] = [];
  for (const [, language, code = ''] of page.matchAll(/```(tsx?|js)\n([^]*?)```/g)) {
    const name = /^\/\/ (\S+\.\w+)$/m.exec(code)?.[1] ?? `${programs.length + 1}.${language}`;
    const previous = programs.at(-1);
    if (/^import /m.test(code)) programs.push([`${folder}/${name}`, code]);
    else if (previous) previous[1] += code;
  }
  return programs;
}

function exportsOfBaseline(): Manual['names'] {
  const lists = reportOfBaseline('types')
    .join('\n')
    .matchAll(/^import from '(.*)':((?:\n +\S+)+)/gm);
  return [...lists]
    .filter(([, path = '']) => !path.startsWith('rxraft/adapters/'))
    .flatMap(([, path = '', list = '']) =>
      list
        .trim()
        .split(/\s+/)
        .map((name) => ({ path, name })),
    );
}
