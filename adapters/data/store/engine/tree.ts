/** A B+ tree by the keys of the engine. */
import sortedBtree from 'sorted-btree';
import type { Key } from '../keys.js';

export type Tree<Value> = sortedBtree.default<Key, Value>;

/** The package is CommonJS: Node imports its exports, and some bundlers its class. */
const BTree = sortedBtree.default ?? sortedBtree;

export function newTree<Value>(): Tree<Value> {
  return new BTree<Key, Value>(undefined, compareKeys);
}

function compareKeys(a: Key, b: Key): number {
  return a < b ? -1 : Number(a !== b);
}
