/**
 * Rules for the source code.
 *
 * The compiler and lint together keep clocks, randomness, I/O and globals out of `lib` (law 1).
 * Imports go from adapters to `lib`, and within `lib` from the operator down to the log.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { entryPoints } from '../entry-points.js';

const root = fileURLToPath(new URL('../../', import.meta.url));

/** The source files of some folders, with forward slashes, relative to the project. */
function sources(...folders: string[]): string[] {
  return folders.flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts'))
      .map((name) => join(folder, name).replaceAll('\\', '/')),
  );
}

const read = (file: string): string => readFileSync(join(root, file), 'utf8');

/** The imports of a file, relative to the project. `values` omits type imports. */
function imports(file: string, kind: 'all' | 'values' = 'all'): string[] {
  const source = ts.createSourceFile(file, read(file), ts.ScriptTarget.Latest);
  return source.statements
    .filter((each) => ts.isImportDeclaration(each) || ts.isExportDeclaration(each))
    .filter((each) => kind === 'all' || !isTypeOnly(each))
    .map((each) => each.moduleSpecifier)
    .filter((each) => each !== undefined && ts.isStringLiteral(each))
    .map((each) => each.text)
    .map((name) =>
      name.startsWith('.')
        ? relative(root, join(root, dirname(file), name))
            .replaceAll('\\', '/')
            .replace(/\.js$/, '.ts')
        : name,
    );
}

function isTypeOnly(each: ts.ImportDeclaration | ts.ExportDeclaration): boolean {
  if (ts.isExportDeclaration(each)) return each.isTypeOnly;
  return each.importClause?.phaseModifier === ts.SyntaxKind.TypeKeyword;
}

describe('the compiler', () => {
  /** The compiler errors for a file with this text, in the folder of a tsconfig. */
  function complaints(config: string, text: string): string[] {
    const path = join(root, config);
    const { config: json } = ts.readConfigFile(path, (name) => ts.sys.readFile(name)) as {
      config: unknown;
    };
    const { options } = ts.parseJsonConfigFileContent(json, ts.sys, dirname(path));
    const probe = join(dirname(path), 'probe.ts');
    const host = ts.createCompilerHost(options);
    const real = ts.createCompilerHost(options);
    host.getSourceFile = (name, ...rest) =>
      name === probe
        ? ts.createSourceFile(name, text, ts.ScriptTarget.ES2022)
        : real.getSourceFile(name, ...rest);
    const program = ts.createProgram([probe], options, host);
    return ts
      .getPreEmitDiagnostics(program)
      .map((each) => ts.flattenDiagnosticMessageText(each.messageText, ' '));
  }

  const world = [
    ...['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask', 'process', 'Buffer'],
    ...['performance', 'crypto', 'console', 'fetch', 'window', 'document', 'WebSocket'],
  ];

  it('has no globals of Node or browsers in lib, not even through rxjs', () => {
    const list = ['Subject', ...world].join(', ');
    const text = `import { Subject } from 'rxjs';\nexport const all = [${list}];`;
    const found = complaints('lib/tsconfig.json', text).map((each) => /'(\w+)'/.exec(each)?.[1]);
    expect(found.sort()).toEqual([...world].sort());
  });

  it('has the globals of Node outside lib', () => {
    expect(complaints('tsconfig.json', 'export const all = [setTimeout, process];')).toEqual([]);
  });

  it('is strict about indexes and optional properties', () => {
    const text = [
      'export const first = (list: number[]): number => list[0];',
      'export const some: { a?: number } = { a: undefined };',
    ];
    expect(complaints('lib/tsconfig.json', text.join('\n'))).toHaveLength(2);
  });
});

describe('imports point one way', () => {
  it('lib imports itself, and in its operator files rxjs', () => {
    const foreign = sources('lib').flatMap((file) =>
      imports(file)
        .filter((name) => !name.startsWith('lib/'))
        .map((name) => `${file} → ${name}`),
    );
    const allowed = ['raft', 'loop', 'selectors', 'status'].map((name) => `lib/${name}.ts → rxjs`);
    expect(foreign.filter((each) => !allowed.includes(each))).toEqual([]);
  });

  it('adapters import neither tests nor measurements', () => {
    const wrong = sources('adapters').flatMap((file) =>
      imports(file).filter((name) => /^(marble-tests|bench|examples)\//.test(name)),
    );
    expect(wrong).toEqual([]);
  });

  /** From the top down. All other modules are below these. */
  const layers = [
    ['index', 'internal'],
    ['raft', 'loop', 'selectors', 'status'],
    ['node', 'reports'],
    ['take'],
    [...['election', 'replication', 'commitment', 'membership', 'compaction', 'reads', 'transfer']],
  ].map((names) => names.map((name) => `lib/${name}.ts`));
  const sections = layers.at(-1) ?? [];

  it('from index to raft and loop, node, the modules per section of the paper, and the log', () => {
    const depth = (file: string): number => {
      const found = layers.findIndex((layer) => layer.includes(file));
      return found === -1 ? layers.length : found;
    };
    const upward = sources('lib').flatMap((file) => {
      const among = sections.includes(file) || depth(file) === layers.length;
      return imports(file)
        .filter((name) => name.startsWith('lib/') && name !== file)
        .filter((name) => (among ? depth(name) < depth(file) : depth(name) <= depth(file)))
        .map((name) => `${file} → ${name}`);
    });
    expect(upward).toEqual([]);
    expect(sources('lib')).toEqual(expect.arrayContaining(sections));
  });

  it.each(['lib', 'adapters'])('%s: without cycles', (folder) => {
    const files = sources(folder);
    const done = new Set<string>();
    const circles: string[] = [];
    const visit = (file: string, path: readonly string[]): void => {
      if (path.includes(file)) circles.push([...path.slice(path.indexOf(file)), file].join(' → '));
      if (done.has(file) || path.includes(file)) return;
      for (const name of imports(file, 'values')) {
        if (files.includes(name)) visit(name, [...path, file]);
      }
      done.add(file);
    };
    for (const file of files) visit(file, []);
    expect(circles).toEqual([]);
  });
});

describe('the package', () => {
  const manifest = JSON.parse(read('package.json')) as {
    bin: Record<string, string>;
  };

  it('exports files that exist', () => {
    for (const { path, source } of entryPoints) {
      expect(sources('lib', 'adapters'), path).toContain(source);
    }
    for (const target of Object.values(manifest.bin)) {
      expect(read(target)).toMatch(/^#!\/usr\/bin\/env node\n/);
    }
  });
});
