import { expect, it } from 'vitest';
import { PendingMap } from '../adapters/pending-map.js';

it.each([0, 1, 20])('keeps %i waiting entries in order while it is renewed', (waiting) => {
  const [map, model] = [new PendingMap<number, string>(), new Map<number, string>()];
  for (let key = 0; key < 2000; key += 1) {
    for (const each of [map, model]) each.set(key, `${key}`);
    for (const each of [map, model]) each.delete(key - waiting);
    expect([map.size, map.get(key)]).toEqual([model.size, model.get(key)]);
  }
  expect(map.takeAll()).toEqual([...model]);
  expect(map.size).toBe(0);
});
