/** Commands may use clocks and random numbers, so a run that can be repeated replaces them. */
import type { Random } from './faults.js';

/** Returns the function that restores them. */
export function seedGlobals(random: Random, now: () => number, elapsed: () => number): () => void {
  const getRandomValues = (values: ArrayBufferView): ArrayBufferView => {
    const bytes = new Uint8Array(values.buffer, values.byteOffset, values.byteLength);
    bytes.set(bytes.map(() => random.below(256)));
    return values;
  };
  const randomUUID = (): string =>
    'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replace(/x/g, () => random.below(16).toString(16));
  const undo = [
    replace(Math, 'random', () => random.next()),
    replace(crypto, 'getRandomValues', getRandomValues),
    replace(crypto, 'randomUUID', randomUUID),
    replace(performance, 'now', elapsed),
    replace(Date, 'now', now),
  ];
  return () => undo.forEach((each) => each());
}

function replace(owner: object, name: string, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { value, configurable: true, writable: true });
  return () => {
    if (before === undefined) Reflect.deleteProperty(owner, name);
    else Object.defineProperty(owner, name, before);
  };
}
