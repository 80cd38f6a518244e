import { expect, it } from 'vitest';
import { Random } from '../../adapters/tools/testing/simulation/faults.js';
import { blockSize, Ledger, randomTransfers, startBalance } from '../../bench/transfers/bank.js';

it.each([
  [0, 50_000, 0.5],
  [1.5, 1, 0.38],
])('with a skew of %d, the first %d accounts pay %d of the transfers', (skew, count, share) => {
  const random = Random.of(1, 1);
  const next = randomTransfers(skew, () => random.below(1e9) / 1e9);
  const all = Array.from({ length: 5000 }, next);
  expect(all.filter(({ from }) => from < count).length / all.length).toBeCloseTo(share, 1);
  expect(all.filter(({ from, to }) => from === to)).toEqual([]);
});

it('the audit finds a lost transfer', async () => {
  const ledger = new Ledger();
  const bank = { balances: async () => Array<number>(blockSize).fill(startBalance) };
  await ledger.audit('bank', bank);
  ledger.record({ from: 99_998, to: 99_999, amount: 1 });
  await expect(ledger.audit('bank', bank)).rejects.toThrow('bank: account 99998 has');
});
