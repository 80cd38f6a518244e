/**
 * Returns one object for all copies of the package in a program: that of the first copy that asks.
 * It is for a registry whose keys a program can pass from one copy to another, such as a replica.
 * The copies may be of different releases, so use a new name when the content changes its shape.
 */
export function shared<T extends object>(name: string, own: T): T {
  const key = Symbol.for(`rxraft.${name}`);
  // Unlike an assignment, this adds no enumerable field, and does not throw for a frozen object.
  if (!(key in globalThis)) Reflect.defineProperty(globalThis, key, { value: own });
  return (Reflect.get(globalThis, key) as T | undefined) ?? own;
}
