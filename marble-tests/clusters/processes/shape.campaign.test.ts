/** The change of shape of docs/guides/changing-an-app.md, on three processes under load. */
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, expect, it } from 'vitest';
import { shapePrograms } from '../../data/how-to/page.js';
import { Snippets } from '../../snippets.js';
import { cleanUp, freePorts, Run, temporaryFolder, until } from './cluster.js';

const program = fileURLToPath(new URL('shape-app.mjs', import.meta.url));
const snippets = new Snippets('docs/guides/changing-an-app.md', 'shape-under-load');
const [records, callers] = [100_000, 16];
const steps = [
  { adds: 'fillPrice' },
  { removes: 'fillPrice' },
  { adds: 'dropCents' },
  { removes: 'dropCents' },
];

afterAll(async () => {
  await cleanUp();
  snippets.remove();
});

/** A node behind a load balancer, which drains it before a restart and repeats no request. */
class Server {
  isInRotation = false;
  readonly runs: Run[] = [];
  private readonly folder = temporaryFolder();
  private openRequests = 0;

  constructor(
    private readonly id: string,
    private readonly nodes: Record<string, string>,
    private readonly port: number,
  ) {}

  async deploy(module: string): Promise<void> {
    const { id, nodes, port, folder, runs } = this;
    this.isInRotation = false;
    await until(`${id} is drained`, async () => this.openRequests === 0);
    runs.at(-1)?.kill('SIGTERM');
    await runs.at(-1)?.ended;
    runs.push(new Run([JSON.stringify({ id, nodes, port, folder, module })], { program }));
    await until(
      `${id} is ready`,
      () =>
        fetch(`http://${nodes[id]}/readyz`).then(
          ({ ok }) => ok,
          () => false,
        ),
      180_000,
    );
    this.isInRotation = true;
  }

  async call<T>(route: string, input: unknown = null): Promise<T> {
    this.openRequests += 1;
    try {
      const body = JSON.stringify(input);
      const response = await fetch(`http://127.0.0.1:${this.port}/${route}`, {
        method: 'POST',
        body,
      });
      if (!response.ok) throw new Error(`${route} on ${this.id}: ${await response.text()}`);
      return (await response.json()) as T;
    } finally {
      this.openRequests -= 1;
    }
  }
}

/** Each caller has its own orders, so it knows what each read must return. */
class Load {
  readonly amounts = new Map<string, number>();
  readonly failures: string[] = [];
  private readonly latenciesMs: number[] = [];
  private turn = 0;
  private isRunning = false;

  constructor(private readonly servers: readonly Server[]) {}

  async fill(): Promise<void> {
    for (let first = 0; first < records; first += 250) {
      await this.save(
        Array.from({ length: 250 }, (_, at) => ({ id: `o${first + at}`, cents: first + at })),
      );
    }
  }

  /** Returns the figures of the requests during the work. */
  async during(work: () => Promise<void>): Promise<Record<string, number>> {
    const begin = performance.now();
    this.isRunning = true;
    const running = Array.from({ length: callers }, (_, caller) => this.run(caller));
    await work().finally(() => (this.isRunning = false));
    await Promise.all(running);
    const sorted = this.latenciesMs.splice(0).sort((a, b) => a - b);
    const quantile = (share: number): number =>
      Math.round(sorted[Math.floor(share * (sorted.length - 1))] ?? NaN);
    const seconds = Math.round((performance.now() - begin) / 1000);
    return {
      seconds,
      requests: sorted.length,
      medianMs: quantile(0.5),
      p99Ms: quantile(0.99),
      maxMs: quantile(1),
    };
  }

  private async run(caller: number): Promise<void> {
    while (this.isRunning) {
      // The keys jump to both sides of a pass's cursor, and one in eleven is new.
      const id = `o${((this.turn * 7919 * callers) % (records + records / 10)) + caller}`;
      await this.note(this.check(id));
      await this.note(this.save([{ id, cents: records + this.turn }]));
      await this.note(this.check(id));
    }
  }

  private async note(request: Promise<void>): Promise<void> {
    const begin = performance.now();
    await request.catch((error: unknown) => this.failures.push(String(error)));
    this.latenciesMs.push(performance.now() - begin);
  }

  private async check(id: string): Promise<void> {
    expect(await this.next().call('amount', id), id).toBe(this.amounts.get(id) ?? null);
  }

  private async save(orders: { id: string; cents: number }[]): Promise<void> {
    await this.next().call('save', orders);
    for (const { id, cents } of orders) this.amounts.set(id, cents);
  }

  private next(): Server {
    const ready = this.servers.filter(({ isInRotation }) => isInRotation);
    return ready[(this.turn += 1) % ready.length] as Server;
  }
}

it('changes the shape of 100,000 records, and fails no request', async () => {
  const [first = '', ...modules] = shapePrograms().map((code, at) =>
    snippets.compile(code, `shape-${at}`),
  );
  expect(modules).toHaveLength(steps.length);
  const [ids, ports] = [['a', 'b', 'c'], await freePorts(6)];
  const nodes = Object.fromEntries(ids.map((id, at) => [id, `127.0.0.1:${ports[3 + at]}`]));
  const servers = ids.map((id, at) => new Server(id, nodes, ports[at] ?? 0));
  const stateOf = (name: string) =>
    (servers[0] as Server).call<{ isComplete: boolean }>('state', name);
  const dismiss = async (...words: string[]) => {
    const dismissal = new Run(['dismiss', ...words, '--nodes', Object.values(nodes).join()]);
    expect((await dismissal.ended).code, dismissal.output).toBe(0);
  };
  await Promise.all(servers.map((server) => server.deploy(first)));
  const load = new Load(servers);
  await load.fill();

  for (const [at, { adds, removes }] of steps.entries()) {
    const figures = await load.during(async () => {
      if (adds === undefined) await dismiss(removes, '--allow-missed');
      for (const server of servers) await server.deploy(modules[at] ?? '');
      if (adds === undefined) await dismiss(removes);
      else {
        await until(`${adds} is complete`, async () => (await stateOf(adds)).isComplete, 1_200_000);
        expect(await stateOf(adds)).toEqual({ isComplete: true, hasMissed: false });
      }
    });
    console.log(`deploy ${at + 1}: ${JSON.stringify(figures)}`);
    expect(load.failures.slice(0, 10)).toEqual([]);
    expect(figures['requests']).toBeGreaterThan(3 * callers);
  }

  for (const server of servers) {
    const orders = await server.call<[string, unknown][]>('orders');
    const wrong = orders.filter(
      ([id, order]) =>
        !isDeepStrictEqual(order, { price: { cents: load.amounts.get(id), currency: 'EUR' } }),
    );
    expect(wrong.slice(0, 10)).toEqual([]);
    expect(orders.length).toBe(load.amounts.size);
    for (const { output } of server.runs) expect(output).not.toMatch(/ERROR|stored records of/);
  }
}, 3_000_000);
