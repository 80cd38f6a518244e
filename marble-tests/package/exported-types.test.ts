/** A user's library, compiled with `declaration`, must be able to name each type that it infers. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { expect, it } from 'vitest';
import { newFolder } from '../storage/disk/history.js';

const root = fileURLToPath(new URL('../../', import.meta.url));

const library = `
import * as recipes from 'rxraft/recipes';
import { observe } from 'rxraft/client';
import { replica } from 'rxraft/replica';
const { jobs, locks, rates, settings, slice, slices, withEffects } = recipes;
export const parts = { jobs, locks, rates, settings, mails: withEffects(rates, () => true) };
export const whole = slices(parts);
export const node = replica({ id: 'a', nodes: {}, folder: '', ...whole });
export const limiter = replica({ id: 'a', nodes: {}, folder: '', ...rates });
export const observed = observe([], whole);
export const part = slice(node, parts, 'rates');
export const spread = [{ ...whole }, { ...node }, { ...part }, { ...part.state['key']! }] as const;
export const live = { ...recipes.liveSettings(slice(node, parts, 'settings'), { size: 1 }) };
export const lease = recipes.rateLease(part, { key: 'k', limit: 1, windowMs: 1 });
`;

/** It imports no other entry point, through which the compiler could find a name. */
const functions =
  'effects liveSettings lock rateLease removeJob runOnce slice slices ' +
  'whileLeader whileLocked withEffects';
const reducers = `
import * as recipes from 'rxraft/recipes';
const { jobs, locks, rates, settings, slices, withEffects } = recipes;
const parts = { jobs, locks, settings, rates: withEffects(rates, () => true) };
export const whole = { ...slices(parts) };
const wrap = <A extends unknown[], R>(call: (...input: A) => R) => (...input: A) => call(...input);
export const reducer = wrap(whole.reducer);
export const methods = (part: recipes.ReplicaPart<recipes.Rates, never, null>) => ({ ...part });
${functions
  .split(' ')
  .map((name) => `export const ${name}Wrapped = wrap(recipes.${name});`)
  .join('\n')}
`;

it.each([
  ['nodes with recipes', library],
  ['combined reducers and wrapped recipes', reducers],
])('a module can export %s', (_, text) => {
  const folder = newFolder();
  mkdirSync(join(folder, 'node_modules/rxraft'), { recursive: true });
  symlinkSync(join(root, 'node_modules/rxjs'), join(folder, 'node_modules/rxjs'));
  for (const name of ['dist', 'package.json']) {
    symlinkSync(join(root, name), join(folder, 'node_modules/rxraft', name));
  }
  const file = join(folder, 'library.mts');
  writeFileSync(file, text);
  const program = ts.createProgram([file], {
    strict: true,
    declaration: true,
    skipLibCheck: true,
    preserveSymlinks: true,
    module: ts.ModuleKind.NodeNext,
    types: [],
  });
  const faults = ts.getPreEmitDiagnostics(program, program.getSourceFile(file));
  expect(
    faults.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, ' ')),
  ).toEqual([]);
});
