/** The shop of docs/guides/recovery.md on real processes, with its customers and its provider. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { clusterReport } from '../../adapters/cli/status.js';
import { freeAddresses } from '../free-addresses.js';
import { Snippets } from '../snippets.js';
import { program, Run, temporaryFolder, until } from './cluster.js';

export const snippets = new Snippets(
  ['docs/guides/recovery.md', 'docs/reference/recovery.md'],
  'recovery-guide',
);

/** More than can be refunded at once. Their keys begin with c, and those of the load with n. */
export const oldCustomers = 80;

const appFile = snippets.compile(
  `import { cron, defineApp, migration, table } from 'rxraft/app';
  import { z } from 'zod';
  const { MIGRATION, PROVIDER } = process.env;
  const addDomain = MIGRATION === 'wrong'
    ? migration((old, key) => (key < 'n' ? null : old), { mayDelete: Infinity, triggers: 'all' })
    : migration((old) => old, { triggers: 'writes' });
  const Customer = z.object({ email: z.string(), cents: z.int() });
  const Refund = z.object({ customer: z.string(), cents: z.int() });
  const tables = {
    customers: table(Customer, { migrations: MIGRATION ? { addDomain } : {} }),
    addresses: table(z.string()),
    totals: table(z.int()),
  };
  const { app, command, task, trigger } = defineApp({ user: z.string(), tables });
  const send = (path, signal) => fetch(PROVIDER + path, { signal }).then((reply) => reply.text());
  const quick = { timeoutMs: 5000 };
  const signUp = (db, id, cents) => {
    db.customers.set(id, { email: id, cents });
    db.addresses.set(id, id + ' Street');
  };
  export const shop = app({
    onCustomer: trigger('customers', ({ db, schedule }, { key, before, after }) => {
      const total = db.totals.get('cents') ?? 0;
      db.totals.set('cents', total + (after?.cents ?? 0) - (before?.cents ?? 0));
      if (after && after.email !== before?.email) schedule({ key }, 'greet', after.email);
      if (after) return;
      db.addresses.delete(key);
      schedule({}, 'refund', { customer: key, cents: before.cents });
    }),
    fill: command.internal(({ db }) => {
      for (let at = 0; at < ${oldCustomers}; at += 1) signUp(db, 'c' + at, at);
    }),
    order: command.internal(z.string(), ({ db, schedule }, id) => {
      signUp(db, id, 500);
      schedule({}, 'charge', id);
    }),
    wipe: command.internal(({ db: { customers } }) => {
      const old = customers.range({ prefix: 'c' }).keys();
      for (const id of [...old, ...customers.reverse().take(50).keys()]) customers.delete(id);
    }),
    payOut: command.internal(Refund, ({ schedule }, input) => schedule({}, 'refund', input)),
    reserve: command.internal(({ schedule }) => {
      for (const key of ['o1', 'o2']) schedule({ key }, 'abort', key);
    }),
    greet: task(z.string(), ({ signal }, to) => send('/greet/' + to, signal), quick),
    charge: task(z.string(), ({ signal }, id) => send('/charge/' + id, signal), quick),
    abort: task(z.string(), ({ signal }, id) => send('/abort/' + id, signal)),
    refund: task(Refund, ({ signal }, { customer }) => send('/refund/' + customer, signal)),
    digest: cron('* * * * * *', command.internal(() => {})),
  });`,
  'shop',
);

const nodeFile = snippets.compile(
  `import { startApp } from 'rxraft/app/node';
  import { shop } from './shop.js';
  const { hasLoad, ...options } = JSON.parse(process.argv[2]);
  const node = ${(snippets.programs[0] ?? '').trim().replace('/backup/', 'backup/')}
  const order = () => {
    const id = 'n' + Date.now() + options.id;
    return node.command.order(id).then(() => console.log('ordered', id), () => {});
  };
  // The leader runs both in one slice, and so mostly within one millisecond.
  process.on('SIGUSR2', () => Promise.all([order(), node.command.wipe()]));
  await node.started;
  console.log('started');
  while (hasLoad) {
    await order();
    await new Promise((resolve) => setTimeout(resolve, 300));
  }`,
  'node',
);

/** The mock of the service that sends mails and moves money. */
class Provider {
  /** Such as `greet/c7`, in their order. */
  readonly requests: string[] = [];
  /** These get no answer. */
  stalls = /^$/;
  /** The stalled requests that their tasks have not given up. */
  stalled = 0;
  readonly server = createServer(({ url = '' }, response) => {
    this.requests.push(url.slice(1));
    if (!this.stalls.test(url.slice(1))) return void response.end();
    this.stalled += 1;
    response.on('close', () => (this.stalled -= 1));
  });

  gets(...wanted: string[]): Promise<void> {
    const hasAll = async () => wanted.every((each) => this.requests.includes(each));
    return until(`the provider gets ${wanted.slice(0, 3).join(', ')}`, hasAll);
  }
}

interface Line {
  readonly table: string;
  readonly key: string;
  readonly record: unknown;
}

export function linesOf(text: string): Line[] {
  return text.match(/.+/g)?.map((line) => JSON.parse(line) as Line) ?? [];
}

export class Shop {
  readonly folder = temporaryFolder();
  readonly provider = new Provider();
  readonly runs = new Map<string, Run>();
  private readonly allRuns: Run[] = [];

  private constructor(private readonly nodes: Readonly<Record<string, string>>) {}

  /** Three nodes that each take orders until they end. The old customers are greeted. */
  static async open(): Promise<Shop> {
    const [a = '', b = '', c = ''] = await freeAddresses(3);
    const shop = new Shop({ a, b, c });
    const { server } = shop.provider;
    onTestFinished(() => void server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    await shop.start(['a', 'b', 'c']);
    await shop.sh('rxraft run fill');
    const isGreeted = async () => (await shop.sh("rxraft list '$timers/greet/c'")) === '';
    await until('the old customers are greeted', isGreeted);
    return shop;
  }

  get output(): string {
    return this.allRuns.map(({ output }) => output).join('');
  }

  /** The new customers whose order was acknowledged. */
  get ordered(): string[] {
    return Array.from(this.output.matchAll(/ordered (\w+)\n/g), ([, id = '']) => id);
  }

  async start(ids: readonly string[], env = {}): Promise<void> {
    const { nodes } = this;
    const starts = ids.map(async (id) => {
      const folder = id === 'a' ? 'var/lib/shop' : `var/lib/${id}`;
      this.runs.set(id, await this.startNode({ id, nodes, folder, hasLoad: true }, env));
    });
    await Promise.all(starts);
  }

  async startNode(options: object, env = {}): Promise<Run> {
    const { port } = this.provider.server.address() as AddressInfo;
    const run = new Run([JSON.stringify({ timeoutMs: 20_000, ...options })], {
      program: nodeFile,
      folder: this.folder,
      env: { PROVIDER: `http://127.0.0.1:${port}`, ...env },
    });
    this.allRuns.push(run);
    await run.waitForOutput(/started/);
    return run;
  }

  async kill(ids: readonly string[]): Promise<void> {
    const runs = ids.map((id) => this.runs.get(id) as Run);
    for (const run of runs) run.kill('SIGKILL');
    await Promise.all(runs.map((run) => run.ended));
  }

  async leader(): Promise<string> {
    let leader: string | null = null;
    const addresses = Object.values(this.nodes);
    await until(
      'a leader',
      async () => (leader = (await clusterReport(addresses)).leader) !== null,
    );
    return String(leader);
  }

  async takesOrders(): Promise<void> {
    const wanted = this.ordered.length + 5;
    await until('new orders', async () => this.ordered.length >= wanted);
  }

  /** Runs commands of the guide, with its paths in the folder of the test. */
  async sh(commands = 'false', nodes = Object.values(this.nodes)): Promise<string> {
    const here = commands.replaceAll(/\/(backup|var)\//g, '$1/').replace('shop.js ', `${appFile} `);
    const script = `set -eo pipefail\nrxraft() { node "${program}" "$@"; }\n${here}`;
    const env = { ...process.env, RXRAFT_NODES: nodes.join(), MIGRATION: 'corrected' };
    return (await promisify(execFile)('bash', ['-c', script], { cwd: this.folder, env })).stdout;
  }
}
