/** The shop of docs/guides/recovery.md on real processes, with its members and its provider. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { clusterReport } from '../../../adapters/tools/cli/cluster/status.js';
import { freeAddresses } from '../../free-addresses.js';
import { Snippets } from '../../snippets.js';
import { program, Run, temporaryFolder, until } from './cluster.js';

export const snippets = new Snippets('docs/guides/recovery.md', 'recovery-guide');

/** More than can be refunded at once. Their keys begin with c, and those of the load with n. */
export const oldMembers = 80;

/** Each member books both. */
export const courses = ['boxing', 'yoga'];

const appFile = snippets.compile(
  `import { cron, defineApp, migration, Refused, table } from 'rxraft/app';
  import { z } from 'zod';
  const { MIGRATION, PROVIDER, SWEEP } = process.env;
  const addDomain = MIGRATION === 'wrong'
    ? migration((old, key) => (key < 'n' ? null : old), { mayDelete: Infinity, triggers: 'all' })
    : migration((old) => old, { triggers: 'writes' });
  const Member = z.object({ email: z.string(), cents: z.int() });
  const Refund = z.object({ member: z.string(), cents: z.int() });
  const Renewal = z.object({ member: z.string(), at: z.int() });
  const Booking = z.object({ member: z.string(), course: z.string() });
  const Payment = z.object({ member: z.string(), cents: z.int(), booking: z.string().optional() });
  const tables = {
    members: table(Member, { migrations: MIGRATION ? { addDomain } : {} }),
    bookings: table(Booking, { indexes: { byMember: ['member'] } }),
    journal: table(Payment),
    totals: table(z.int()),
  };
  const { app, command, task, trigger } = defineApp({ user: z.string(), tables });
  const send = (path, signal) => fetch(PROVIDER + path, { signal }).then((reply) => reply.text());
  const quick = { timeoutMs: 5000 };
  const signUp = (db, id, cents) => {
    db.members.set(id, { email: id, cents });
    for (const course of ${JSON.stringify(courses)}) {
      db.bookings.set(id + '/' + course, { member: id, course });
    }
  };
  const add = (db, key, change) => db.totals.set(key, (db.totals.get(key) ?? 0) + change);
  export const shop = app({
    onMember: trigger('members', ({ db, schedule, cancel }, { key, before, after }) => {
      if (after && db.totals.get('banned ' + key)) throw new Refused('banned', 'is banned');
      add(db, 'cents', (after?.cents ?? 0) - (before?.cents ?? 0));
      if (after && after.email !== before?.email) schedule({ key }, 'greet', after.email);
      if (after) return;
      for (const id of db.bookings.byMember(key).keys()) db.bookings.delete(id);
      cancel('renew', key);
      schedule({}, 'refund', { member: key, cents: before.cents });
    }),
    onBooking: trigger('bookings', ({ db }, { before, after }) =>
      add(db, (after ?? before).course, Number(!!after) - Number(!!before)),
    ),
    // With a booking, it is the refund for cancelling that. No repair touches the journal.
    pay: command.internal(Payment, ({ db }, payment) => {
      const { member, cents, booking } = payment;
      const old = db.members.get(member);
      if (!old || (booking && !db.bookings.get(booking))) return;
      if (booking) db.bookings.delete(booking);
      db.members.patch(member, { cents: old.cents + cents });
      db.journal.set(String(db.journal.count()), payment);
    }),
    fill: command.internal(({ db }) => {
      for (let at = 0; at < ${oldMembers}; at += 1) signUp(db, 'c' + at, at);
    }),
    order: command.internal(z.string(), ({ db, schedule }, id) => {
      signUp(db, id, 500);
      schedule({}, 'charge', id);
    }),
    sweep: cron('* * * * * *', command.internal(({ db: { members, bookings } }) => {
      if (!SWEEP) return;
      // The second batch waits until the test has cancelled this booking.
      if (!members.get('c9') && bookings.get('c50/boxing')) return;
      for (const id of members.range({ prefix: 'c' }).reverse().take(10).keys()) members.delete(id);
    })),
    join: command.internal(Refund, ({ db }, { member, cents }) => signUp(db, member, cents)),
    remove: command.internal(z.array(z.string()), ({ db }, ids) => {
      for (const id of ids) db.members.delete(id);
    }),
    bookRenewal: command.internal(Renewal, ({ db, schedule }, { member, at }) => {
      if (db.members.get(member)) schedule({ at, key: member }, 'renew', { member });
    }),
    renew: command.internal(z.object({ member: z.string() }), ({ db }, { member }) =>
      db.members.patch(member, { cents: db.members.get(member).cents - 100 }),
    ),
    reserve: command.internal(({ schedule }) => {
      for (const key of ['o1', 'o2']) schedule({ key }, 'abort', key);
    }),
    greet: task(z.string(), ({ signal }, to) => send('/greet/' + to, signal), quick),
    charge: task(z.string(), ({ signal }, id) => send('/charge/' + id, signal), quick),
    abort: task(z.string(), ({ signal }, id) => send('/abort/' + id, signal)),
    refund: task(Refund, ({ signal }, { member, cents }) =>
      send('/refund/' + member + '?' + cents, signal),
    ),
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
  await node.started;
  console.log('started');
  // The members from c10 on top up, and each tenth command cancels a booking.
  let step = options.id.charCodeAt(0) * 23;
  const pay = () => {
    const member = 'c' + (10 + ((step += 1) * 31) % ${oldMembers - 11});
    const booking = step % 10 === 0 ? member + '/yoga' : undefined;
    node.command.pay({ member, cents: 7, booking }).catch(() => {});
  };
  if (process.env.PAYMENTS) setInterval(pay, 40);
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
  /** The cents of the answered refunds, by member. */
  readonly paid: Record<string, number> = {};
  readonly server = createServer(({ url = '' }, response) => {
    const [request = '', cents] = url.slice(1).split('?');
    this.requests.push(request);
    if (!this.stalls.test(request)) {
      const member = request.replace('refund/', '');
      if (cents !== undefined) this.paid[member] = (this.paid[member] ?? 0) + Number(cents);
      return void response.end();
    }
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
  readonly deletedAt?: number;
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

  private static async withProvider(nodes: Readonly<Record<string, string>>): Promise<Shop> {
    const shop = new Shop(nodes);
    const { server } = shop.provider;
    onTestFinished(() => void server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return shop;
  }

  /** One node without members, which takes no orders. */
  static async openEmpty(): Promise<Shop> {
    const [a = ''] = await freeAddresses(1);
    const shop = await Shop.withProvider({ a });
    await shop.startNode({ id: 'a', nodes: { a }, folder: 'var/lib/shop' });
    return shop;
  }

  /** Three nodes that each take orders until they end. The old members are greeted. */
  static async open(): Promise<Shop> {
    const [a = '', b = '', c = ''] = await freeAddresses(3);
    const shop = await Shop.withProvider({ a, b, c });
    await shop.start(['a', 'b', 'c']);
    await shop.sh('rxraft run fill');
    const isGreeted = async () => (await shop.sh("rxraft list '$timers/greet/c'")) === '';
    await until('the old members are greeted', isGreeted);
    return shop;
  }

  get output(): string {
    return this.allRuns.map(({ output }) => output).join('');
  }

  /** The new members whose order was acknowledged. */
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

  /** The lines of a file that a command of the guide has written. */
  fileOf(name: string): Line[] {
    return linesOf(readFileSync(`${this.folder}/${name}`, 'utf8'));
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
