/** An app for the tests of the dashboard. */
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { cron, defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import type { AppNode, AppOptions } from '../../../adapters/data/app/node.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { makeCertificates } from '../../../adapters/tools/cli/cluster/certs-command.js';
import { freeAddresses } from '../../free-addresses.js';
import { newFolder } from './served.js';

const Ticket = z.object({
  title: z.string(),
  points: z.number(),
  isOpen: z.boolean(),
  due: z.date().optional(),
  tags: z.array(z.string()),
});
type Ticket = z.infer<typeof Ticket>;

const { command, query, task, app } = defineApp({
  user: z.string(),
  tables: {
    tickets: table(Ticket, {
      indexes: {
        byTitle: ['title'],
        byState: ['isOpen', 'points'],
        byDue: ['due'],
        byTag: [{ each: 'tags' }],
      },
    }),
    others: table(z.unknown()),
  },
});

export const markup = '<img src=x onerror="document.body.remove()">';
export const sendMail = vi.fn(() => Promise.reject<undefined>(new Refused('no-mailbox', markup)));

export const desk = app({
  put: command.internal(z.record(z.string(), Ticket), ({ db }, tickets) => {
    for (const [key, each] of Object.entries(tickets)) db.tickets.set(key, each);
  }),
  remind: command.internal(({ schedule }) => {
    schedule({ key: 'now' }, 'mail');
    schedule({ key: 'later', afterMs: 3_600_000 }, 'mail');
  }),
  mail: task(() => sendMail()),
  yearly: cron(
    '0 8 29 2 *',
    command.internal(() => null),
    { timeZone: 'Europe/Berlin' },
  ),
  count: query(({ db }) => db.tickets.count()),
  crawl: query(({ db }) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 150);
    return db.tickets.values().length;
  }),
});

export function ticket(fields: Partial<Ticket> = {}): Ticket {
  return { title: 'Paper jam', points: 1, isOpen: true, tags: [], ...fields };
}

/** Their keys count from `t1000`. */
export function tickets(
  count: number,
  fields: (at: number) => Partial<Ticket>,
): Record<string, Ticket> {
  return Object.fromEntries(
    Array.from({ length: count }, (_, at) => [`t${1000 + at}`, ticket(fields(at))]),
  );
}

export type DeskNode = AppNode<typeof desk>;

/** Only `a` leads. With `client`, the folder `certs` gets the certificates. */
export async function startDesks(
  ids: readonly string[],
  {
    client = [],
    certs,
    ...options
  }: Omit<AppOptions, 'certs'> & { client?: string[]; certs?: string } = {},
): Promise<[DeskNode, ...DeskNode[]]> {
  const addresses = await freeAddresses(ids.length);
  const nodes = Object.fromEntries(ids.map((id, at) => [id, addresses[at] ?? '']));
  const peers = Object.entries(nodes)
    .map((entry) => entry.join('='))
    .join();
  if (certs) await makeCertificates(certs, { peers, client, days: 365 });
  const all = ids.map((id) => {
    const node = startApp(desk, {
      id,
      nodes,
      folder: newFolder(),
      timeoutMs: 20_000,
      onError: vi.fn(),
      onWarning: vi.fn(),
      ...(id !== 'a' && { priority: 'never' }),
      ...(certs && { certs: join(certs, id) }),
      ...options,
    });
    onTestFinished(node.stop);
    return node;
  });
  for (const node of all) await node.read(() => null);
  return all as [DeskNode];
}
