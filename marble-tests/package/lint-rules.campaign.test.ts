/** Each lint rule is tested with an example that breaks it. */
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ESLint } from 'eslint';
import { describe, expect, it } from 'vitest';

const root = fileURLToPath(new URL('../../', import.meta.url));

const eslint = new ESLint({ cwd: root });

/** The lint rules that reject this text in place of an existing file. */
async function refusals(file: string, text: string): Promise<(string | null)[]> {
  const [result] = await eslint.lintText(text, { filePath: join(root, file) });
  return result?.messages.map((message) => message.ruleId) ?? [];
}

describe('lint refuses in lib', () => {
  it.each([
    ['the wall clock', 'export const now = (): number => Date.now();', 'no-restricted-globals'],
    ['a new Date', 'export const now = (): Date => new Date();', 'no-restricted-globals'],
    ['performance', 'export const now = performance.now();', 'no-restricted-globals'],
    ['randomness', 'export const chance = Math.random();', 'no-restricted-properties'],
    ['randomness by destructuring', 'export const { random } = Math;', 'no-restricted-properties'],
    ['crypto', 'export const id = crypto.randomUUID();', 'no-restricted-globals'],
    ['a timeout', 'setTimeout(() => undefined, 1);', 'no-restricted-globals'],
    ['an interval', 'setInterval(() => undefined, 1);', 'no-restricted-globals'],
    ['setImmediate', 'setImmediate(() => undefined);', 'no-restricted-globals'],
    ['a microtask', 'queueMicrotask(() => undefined);', 'no-restricted-globals'],
    ['the process', 'export const { pid } = process;', 'no-restricted-globals'],
    ['globalThis', 'export const all = globalThis;', 'no-restricted-globals'],
    ['the console', "console.log('hello');", 'no-restricted-globals'],
    ['promises', 'export const later = Promise.resolve(1);', 'no-restricted-globals'],
    ['async functions', 'export async function later(): Promise<void> {}', 'no-restricted-syntax'],
    ['a locale', "export const order = 'a'.localeCompare('b');", 'no-restricted-properties'],
    ['Node', "export { readFileSync } from 'node:fs';", 'no-restricted-imports'],
    ['Node, the old way', "export { readFileSync } from 'fs';", 'no-restricted-imports'],
    ['a package', "export { encode } from 'msgpackr';", 'no-restricted-imports'],
    ['an adapter', "export { clock } from '../adapters/clock/clock.js';", 'no-restricted-imports'],
    ['rxjs in the core', "export { Subject } from 'rxjs';", 'no-restricted-imports'],
    ['an import at run time', "export const a = import('./log.js');", 'no-restricted-syntax'],
    ['a default export', 'export default 1;', 'no-restricted-syntax'],
    ['export *', "export * from './snapshot.js';", 'no-restricted-syntax'],
  ])('%s', async (_, text, rule) => {
    expect(await refusals('lib/position.ts', text)).toContain(rule);
  });

  it('rxjs outside its operator files, and there its timers', async () => {
    const subject = "export { Subject } from 'rxjs';";
    expect(await refusals('lib/loop.ts', subject)).toEqual([]);
    for (const name of ['timer', 'asyncScheduler', 'debounceTime']) {
      const text = `export { ${name} } from 'rxjs';`;
      expect(await refusals('lib/loop.ts', text), name).toContain('no-restricted-imports');
    }
    for (const name of ['rxjs/operators', 'node:fs', 'ws', '../adapters/clock/clock.js']) {
      const text = `export { merge } from '${name}';`;
      expect(await refusals('lib/loop.ts', text), name).toContain('no-restricted-imports');
    }
  });

  it('nothing in a valid text', async () => {
    const text = 'export const next = (index: number): number => Math.max(index, 0) + 1;\n';
    expect(await refusals('lib/position.ts', text)).toEqual([]);
  });
});

describe('lint refuses everywhere', () => {
  const streams = [
    "import { map, mergeMap, Subject, takeUntil } from 'rxjs';",
    'const a$ = new Subject<number>();',
    'const b$ = new Subject<number>();\n',
  ].join('\n');
  it.each([
    ['a default export', 'export default 1;', 'no-restricted-syntax'],
    ['export *', "export * from 'rxjs';", 'no-restricted-syntax'],
    ['an enum', "export enum Role { Leader = 'leader' }", 'no-restricted-syntax'],
    ['a packed literal', 'export const a = { b: 1, ...{ c: 2, d: 3 } };', 'no-restricted-syntax'],
    [
      'a non-null assertion',
      'export const first = (list: number[]): number => list[0]!;',
      '@typescript-eslint/no-non-null-assertion',
    ],
    [
      'a floating promise',
      'export function start(): void { Promise.resolve(1); }',
      '@typescript-eslint/no-floating-promises',
    ],
    [
      'a subscription inside another',
      `${streams}a$.subscribe(() => b$.subscribe());`,
      'rxjs-x/no-nested-subscribe',
    ],
    [
      'an async subscriber',
      `${streams}a$.subscribe(async () => { await Promise.resolve(b$); });`,
      'rxjs-x/no-async-subscribe',
    ],
    [
      'takeUntil before what it should end',
      `${streams}a$.pipe(takeUntil(b$), mergeMap(() => b$)).subscribe();`,
      'rxjs-x/no-unsafe-takeuntil',
    ],
    [
      'an observable without a subscription',
      `${streams}a$.pipe(map(() => b$));`,
      'rxjs-x/no-floating-observables',
    ],
  ])('%s', async (_, text, rule) => {
    expect(await refusals('marble-tests/marbles.ts', text)).toContain(rule);
  });
});

describe('lint keeps the folders apart', () => {
  const pathTo = (file: string, other: string) => `./${relative(dirname(file), other)}.js`;

  it.each([
    ['codec/checksum', 'node/server/internal'],
    ['storage/store', 'network/network'],
    ['node/replica/peers', 'node/reducer/machine'],
    ['node/replica/peers', 'data/store/internal'],
    ['node/replica/peers', '../lib/election'],
    ['node/replica/peers', 'storage/records'],
    ['node/server/join', 'data/key-value/internal'],
    ['node/server/join', '../marble-tests/marbles'],
    ['node/recipes/jobs', 'clock/diagram-end'],
    ['data/key-value/lease', 'data/store/engine/page'],
    ['data/key-value/lease', 'node/reducer/internal'],
    ['data/app/local', 'node/replica/status'],
    ['data/app/local', 'data/key-value/machine'],
    ['data/app/wire/frames', 'data/app/model/table'],
    ['data/app/client/api', 'data/app/data/reader'],
    ['data/app/data/reader', 'data/app/leader/draft'],
    ['data/app/leader/draft', 'data/app/client/api'],
    ['data/app/admin/admin', 'data/app/auth/models'],
    ['data/app/admin/admin', 'data/app/local'],
    ['tools/cli/cluster/status', 'data/key-value/internal'],
    ['tools/lab/lab', 'tools/cli/program'],
    ['tools/testing/app-cluster', 'data/app/machine'],
  ])('%s does not import %s', async (file, other) => {
    const path = pathTo(file, other);
    for (const text of [`import '${path}';`, `export const later = () => import('${path}');`]) {
      expect(await refusals(`adapters/${file}.ts`, text)).toContain('rxraft/imports-go-down');
    }
  });

  it.each([
    ['storage/store', '../lib/position'],
    ['node/replica/peers', '../lib/index'],
    ['node/replica/peers', '../lib/internal'],
    ['node/replica/peers', 'errors'],
    ['node/server/join', 'storage/disk/disk-store'],
    ['node/server/join', 'node/replica/status'],
    ['data/app/local', 'data/app/machine'],
    ['data/app/local', 'data/store/internal'],
  ])('%s may import %s', async (file, other) => {
    expect(await refusals(`adapters/${file}.ts`, `import '${pathTo(file, other)}';`)).toEqual([]);
  });

  it.each([
    ['node/replica/machine', 'export interface Machine { query?(): void }', 'no-restricted-syntax'],
    ['node/replica/node-view', "export type { Subject } from 'rxjs';", 'no-restricted-syntax'],
    ['node/server/join', '// For nodes of release 0.2.', 'no-warning-comments'],
  ])('%s must not have: %s', async (file, text, rule) => {
    expect(await refusals(`adapters/${file}.ts`, text)).toContain(rule);
  });
});
