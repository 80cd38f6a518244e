/** Compiles the how-tos. The tests in `how-to/` run them. */
import { expect, it, onTestFinished } from 'vitest';
import { programOf, shapePrograms } from '../how-to/page.js';
import { errorsOf, Snippets } from '../snippets.js';

const yourCode = `
  type Payment = { id: string; order: string; cents: number; currency: string };
  type How = { signal: AbortSignal; idempotencyKey?: string };
  export declare function deliver(events: { number: number }[], how: How): Promise<void>;
  export declare function refundPayment(id: string, how: How): Promise<void>;
  export declare function verifiedPayment(body: Buffer, headers: object): Payment | null;`;

it('compiles each how-to, and each deploy of the change of shape', () => {
  const snippets = new Snippets([], 'how-to-types');
  onTestFinished(() => snippets.remove());
  const names = ['revenue', 'feed', 'tenants', 'checkout', 'webhook'];
  const files = [
    snippets.write(yourCode, 'your-code'),
    ...names.map((name) => snippets.write(programOf(name), name)),
    ...shapePrograms().map((code, step) => snippets.write(code, `shape-${step}`)),
  ];
  expect(errorsOf(files)).toEqual([]);
});
