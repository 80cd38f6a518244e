import { isMap, isRecord, isSet } from './realms.js';

/** The name of the class of an object, if a plain copy would lack what it inherits, or null. */
export function classWithMethods(value: object): string | null {
  let owner = value;
  while (!isRecord(owner)) {
    owner = Object.getPrototypeOf(owner) as object;
    if (Reflect.ownKeys(owner).every((key) => key === 'constructor')) continue;
    return (value.constructor as { name: string } | undefined)?.name ?? 'without a name';
  }
  return null;
}

/** The name of a class with methods that `structuredClone` has stripped from a value, or null. */
export function classLostInClone(value: unknown, clone: unknown): string | null {
  const originals = new Map([[clone, value]]);
  for (const [copy, original] of originals) {
    if (!isContainer(copy) || !isContainer(original)) continue;
    const lost = isRecord(copy) ? classWithMethods(original) : null;
    if (lost !== null) return lost;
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
