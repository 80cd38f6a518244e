/**
 * The bank on `replica()`, as an upper bound for apps. It stores no outcomes, keeps its accounts
 * out of snapshots, and does not survive a failover.
 */
import { replica } from '../../adapters/node/reducer/replica.js';
import type { Bank, ServerOptions } from './bank.js';
import { Account, accounts, keysOfBlock, startBalance } from './bank.js';
import { perTurn } from './per-turn.js';

type Write = [key: string, record: string];

const recordOf = (balance: number): string => JSON.stringify(Account.parse({ balance }));
const balanceOf = (record = ''): number => (JSON.parse(record) as { balance: number }).balance;

export async function bankByHand(options: ServerOptions): Promise<Bank> {
  const applied = new Map<string, string>();
  for (let at = 0; at < accounts; at += 1) applied.set(`${at}`, recordOf(startBalance));
  const proposed = new Map(applied);
  const node = replica({
    ...options,
    timeoutMs: 60_000,
    initialState: 0,
    reducer: (count: number, text: string) => {
      for (const [key, record] of JSON.parse(text) as Write[]) applied.set(key, record);
      return { state: count + 1, result: null };
    },
  });
  await node.dispatch('[]');
  return {
    transfer: perTurn(async (batch) => {
      const writes: Write[] = [];
      const add = (key: string, amount: number): boolean => {
        const balance = balanceOf(proposed.get(key)) + amount;
        if (balance < 0) return false;
        const record = recordOf(balance);
        proposed.set(key, record);
        writes.push([key, record]);
        return true;
      };
      const results = batch.map(
        ({ from, to, amount }) => add(`${from}`, -amount) && add(`${to}`, amount),
      );
      await node.dispatch(JSON.stringify(writes));
      return results;
    }),
    balances: (first) =>
      Promise.resolve(keysOfBlock(first).map((key) => balanceOf(applied.get(key)))),
  };
}
