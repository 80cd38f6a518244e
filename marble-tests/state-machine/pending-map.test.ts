import { expect, it } from 'vitest';
import { PendingMap } from '../../adapters/state-machine/pending-map.js';

it.each([0, 1, 20])('keeps %i waiting entries in order while it is renewed', (waiting) => {
  const [map, model] = [new PendingMap<number, string>(), new Map<number, string>()];
  for (let key = 0; key < 2000; key += 1) {
    for (const each of [map, model]) each.set(key, `${key}`);
    expect(map.delete(key - waiting)).toBe(model.delete(key - waiting));
    expect(map.entries()).toEqual([...model]);
  }
  expect(map.takeAll()).toEqual([...model]);
  expect(map.size).toBe(0);
});
