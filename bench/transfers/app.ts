/** The bank as an app. Each URL is a user. */
import { createServer } from 'node:http';
import { z } from 'zod';
import { defineApp, table } from '../../adapters/data/app/index.js';
import type { AppOptions } from '../../adapters/data/app/node.js';
import { startApp } from '../../adapters/data/app/node.js';
import { Account, accounts, blockSize, keysOfBlock, startBalance, Transfer } from './bank.js';

const { command, app } = defineApp({ user: z.string(), tables: { accounts: table(Account) } });

export const bankApp = app({
  open: command.internal(z.number(), ({ db }, first) => {
    for (const key of keysOfBlock(first)) db.accounts.set(key, { balance: startBalance });
  }),
  close: command.internal(z.number(), ({ db }, first) => {
    for (const key of keysOfBlock(first)) db.accounts.delete(key);
  }),
  transfer: command(Transfer, ({ db }, { from, to, amount }) => {
    const payer = db.accounts.get(`${from}`);
    const payee = db.accounts.get(`${to}`);
    if (!payer || !payee || payer.balance < amount) return false;
    db.accounts.set(`${from}`, { balance: payer.balance - amount });
    db.accounts.set(`${to}`, { balance: payee.balance + amount });
    return true;
  }),
  balances: command(z.number(), ({ db }, first) =>
    keysOfBlock(first).map((key) => db.accounts.get(key)?.balance ?? 0),
  ),
});

/** Without a port, the node only replicates. */
export async function serveApp(options: AppOptions, port: number | null): Promise<void> {
  const userLimits = { framesPerSecond: 1e6 };
  const node = startApp(bankApp, { ...options, userLimits, timeoutMs: 60_000 });
  if (port === null) return node.started;
  for (let first = 0; first < accounts; first += blockSize) await node.command.open(first);
  node.attach(createServer().listen(port, '127.0.0.1'), { authenticate: ({ url }) => url });
}
