/** An AnswerQueue behaves like a Map whose oldest key is deleted. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Answer } from '../../../adapters/node/replica/state/answer-queue.js';
import { AnswerQueue } from '../../../adapters/node/replica/state/answer-queue.js';

it('finds and lists the same answers as a Map, with numbers in any order', async () => {
  const step = fc.tuple(fc.constantFrom('add', 'add', 'find', 'removeFirst'), fc.nat(8));
  await fc.assert(
    fc.property(fc.array(step, { minLength: 100 }), (steps) => {
      const [queue, reference] = [new AnswerQueue(), new Map<number, Answer>()];
      for (const [digest, [method, number]] of steps.entries()) {
        if (method === 'find') expect(queue.find(number)).toEqual(reference.get(number));
        else if (method === 'removeFirst') {
          queue.removeFirst();
          reference.delete([...reference.keys()][0] ?? NaN);
        } else if (!reference.has(number)) {
          queue.add(number, digest, 'result');
          reference.set(number, { digest, result: 'result' });
        }
        const expected = [...reference].map(([each, answer]) => ({ number: each, ...answer }));
        expect([...queue]).toEqual(expected);
        expect(queue.first?.number).toBe(expected[0]?.number);
        expect(queue.last?.number).toBe(expected.at(-1)?.number);
      }
    }),
    { numRuns: 30 },
  );
});

it('equals another queue only if it has the same answers', () => {
  const queueOf = (...numbers: number[]): AnswerQueue => {
    const queue = new AnswerQueue();
    for (const number of numbers) queue.add(number, 0, '');
    return queue;
  };
  const shortened = queueOf(9, 1, 2);
  shortened.removeFirst();
  expect({ queue: shortened }).toEqual({ queue: queueOf(1, 2) });
  expect({ queue: shortened }).not.toEqual({ queue: queueOf(2, 1) });
});
