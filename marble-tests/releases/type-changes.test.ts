import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { cleanUp, temporaryFolder } from '../cluster/cluster.js';
import { compile } from './compiler.js';
import { TypeChanges } from './type-changes.js';

const original = `
  interface Options { id: string; limit?: number; nodes: Record<string, 1 | 2>;
    on(term: number): void }
  export type Action<C> = { type: 'send'; command: C } | { type: 'stop' };
  export declare class Node { private secret; leader: string; next: Node }
  export declare function start(options: Options): Promise<Node>;
  interface Named<T> extends IteratorYieldResult<T> { name: string }
  export declare function nodes(): IteratorYieldResult<Node>;
  export interface Builder<T> { use<U>(guard: U): Builder<T & U>; size: 3 }
  type Either<T, U> = T extends 1 ? U : T;
  export declare function choose<T>(): Either<T, { left: 1 }>;
  export interface Box { item: 'a' }
  export declare function stop(node: Node, force?: boolean): void;`;

/** A text, its replacement, and the break. Null: programs keep working. */
const edits = [
  ['Options', 'Settings', null],
  ['id: string', 'id?: string | number; more?: 1', null],
  ['private secret', 'private other; more: 1', null],
  ["'stop' }", "'stop' } | { type: 'more' }", null],
  ['term: number', 'term: number, more: 1', null],
  ['boolean): void', 'boolean, more?: 1): number', null],
  ['IteratorYieldResult<Node>', 'Named<Node>', null],
  ['IteratorYieldResult<Node>', 'Named<string>', 'nodes().value was Node'],
  ['left: 1', 'left: 1; more: 1', null],
  ['left: 1', 'right: 1', 'choose().left is removed'],
  ["Box { item: 'a'", "Box<T = 'a'> { item: T", null],
  ["Box { item: 'a'", 'Box<T = 1> { item: T', 'Box.item was "a"'],
  ['size: 3', 'size: 4', 'Builder.use().size was 3'],
  ['function stop', 'function end', 'stop is removed'],
  ['limit?: number;', '', 'start(options).limit is removed'],
  ['limit?: number', 'limit: number', 'start(options).limit is now required'],
  ['limit?: number', 'limit?: string', 'start(options).limit was number'],
  ['id: string', 'id: string; more: 1', 'start(options).more is now required'],
  ['1 | 2', '1', 'start(options).nodes[] was 2'],
  ['term: number', 'term: number | null', 'start(options).on(term) can now be null'],
  ['leader: string', 'leader?: string', 'start().leader can now be undefined'],
  ['leader: string', 'private leader', 'start().leader is removed'],
  ['Promise<Node>', 'Node', 'start() was Promise<Node>, and is Node'],
  ['force?', 'force', 'stop() needs more arguments'],
  [', force?: boolean', '', 'stop(force) is removed'],
  ["'stop'", "'end'", 'Action can no longer be { type: "stop"; }'],
  ['command: C', 'command: C[]', 'Action.command was C, and is C[]'],
  ['Action<C>', 'Action<C, S>', 'Action has other type parameters'],
] as const;

const folder = temporaryFolder();
const texts = [original, ...edits.map(([from, to]) => original.replaceAll(from, to))];
const fileOf = (text: string): string => join(folder, `${texts.indexOf(text)}.ts`);
for (const text of texts) writeFileSync(fileOf(text), text);
const changes = new TypeChanges(compile(texts.map(fileOf)));

afterAll(cleanUp);

it.each(edits)('"%s" becomes "%s": %s', (from, to, expected) => {
  expect(original).toContain(from);
  const breaks = changes.breaks(fileOf(original), fileOf(original.replaceAll(from, to)));
  if (expected === null) expect(breaks).toEqual([]);
  else expect(breaks.join('\n')).toContain(expected);
});
