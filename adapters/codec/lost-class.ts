import { isMap, isRecord, isSet } from './realms.js';

/** Whether an object has methods or accessors that a plain copy of it would lack. */
export function hasMethods(value: object): boolean {
  let owner = value;
  while (!isRecord(owner)) {
    owner = Object.getPrototypeOf(owner) as object;
    if (Reflect.ownKeys(owner).some((key) => key !== 'constructor')) return true;
  }
  return false;
}

/** The name of a class with methods that `structuredClone` has stripped from a value, or null. */
export function classLostInClone(value: unknown, clone: unknown): string | null {
  const originals = new Map([[clone, value]]);
  for (const [copy, original] of originals) {
    if (!isContainer(copy) || !isContainer(original)) continue;
    if (isRecord(copy) && hasMethods(original)) return original.constructor.name;
    const items = itemsOf(original);
    for (const [at, item] of itemsOf(copy).entries()) {
      if (isContainer(item)) originals.set(item, items[at]);
    }
  }
  return null;
}

function isContainer(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !ArrayBuffer.isView(value);
}

function itemsOf(value: object): unknown[] {
  return isMap(value) || isSet(value) ? [...value] : Object.values(value);
}
