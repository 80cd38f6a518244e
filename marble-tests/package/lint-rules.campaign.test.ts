/** Each lint rule is tested with an example that breaks it. */
import { join } from 'node:path';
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
  it('a folder of adapters does not import one above it', async () => {
    const text = "export type { Reply } from '../server/reply.js';";
    expect(await refusals('adapters/codec/checksum.ts', text)).toContain('no-restricted-imports');
  });

  it.each([
    ['replica/peers', 'reducer/machine'],
    ['replica/peers', 'store/index'],
    ['server/join', 'key-value/machine'],
    ['server/join', 'app/machine'],
    ['key-value/lease', 'store/engine/page'],
    ['key-value/lease', 'reducer/machine'],
    ['app/local', 'replica/status'],
    ['app/local', 'rpc/protocol'],
    ['app/wire/frames', 'model/table'],
    ['app/client/api', 'data/reader'],
    ['app/data/reader', 'leader/draft'],
    ['app/leader/draft', 'client/api'],
    ['app/admin/admin', 'auth/models'],
    ['app/admin/admin', 'local'],
    ['cli/status', 'key-value/protocol'],
    ['recipes/jobs', 'clock/diagram-end'],
    ['testing/app-cluster', 'app/machine'],
  ])('%s does not import %s', async (file, other) => {
    const text = `import '../${other}.js';`;
    expect(await refusals(`adapters/${file}.ts`, text)).toContain('no-restricted-imports');
  });

  it.each([
    ['replica/machine', 'export interface Machine { query?(): void }', 'no-restricted-syntax'],
    ['replica/node-view', "export type { Subject } from 'rxjs';", 'no-restricted-syntax'],
    ['server/join', '// For nodes of release 0.2.', 'no-warning-comments'],
  ])('%s must not have: %s', async (file, text, rule) => {
    expect(await refusals(`adapters/${file}.ts`, text)).toContain(rule);
  });
});
