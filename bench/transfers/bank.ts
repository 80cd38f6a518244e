/** The workload: transfers between accounts. */
import { z } from 'zod';

export const accounts = 100_000;
export const startBalance = 1e9;
/** Accounts are filled and audited in blocks of this size. */
export const blockSize = 1000;

export const Account = z.object({ balance: z.number() });
export const Transfer = z.object({ from: z.number(), to: z.number(), amount: z.number() });
export type Transfer = z.infer<typeof Transfer>;

export interface Bank {
  /** Resolves when the transfer is durable. False: the payer has too little. */
  transfer(input: Transfer): Promise<boolean>;
  /** Of the block that begins at this account. */
  balances(first: number): Promise<number[]>;
}

export interface ServerOptions {
  readonly id: string;
  readonly nodes: Readonly<Record<string, string>>;
  readonly folder: string;
  readonly priority: number;
}

export function keysOfBlock(first: number): string[] {
  return Array.from({ length: blockSize }, (_, at) => `${first + at}`);
}

/** Picks account n with a weight of 1 / (n + 1) ** skew (Zipf). 0 is uniform. */
export function randomTransfers(skew: number, random: () => number = Math.random): () => Transfer {
  let total = 0;
  const sums = Float64Array.from({ length: accounts }, (_, at) => (total += (at + 1) ** -skew));
  const pick = (): number => {
    const target = random() * total;
    let account = 0;
    for (let step = 1 << Math.log2(accounts); step > 0; step >>= 1) {
      if ((sums[account + step - 1] ?? Infinity) < target) account += step;
    }
    return account;
  };
  return () => {
    const from = pick();
    let to = from;
    while (to === from) to = pick();
    return { from, to, amount: 1 };
  };
}

/** The balances that follow from the acknowledged transfers. */
export class Ledger {
  private readonly expected = new Float64Array(accounts).fill(startBalance);

  record({ from, to, amount }: Transfer): void {
    (this.expected[from] as number) -= amount;
    (this.expected[to] as number) += amount;
  }

  /** Compares each account, because a lost or repeated transfer keeps the sum. */
  async audit(name: string, bank: Pick<Bank, 'balances'>): Promise<void> {
    for (let first = 0; first < accounts; first += blockSize) {
      const found = await bank.balances(first);
      for (const [at, balance] of this.expected.subarray(first, first + blockSize).entries()) {
        if (found[at] === balance) continue;
        throw new Error(`${name}: account ${first + at} has ${found[at]} instead of ${balance}`);
      }
    }
  }
}
