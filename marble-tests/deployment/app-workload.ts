/** `startApp` with `attach`, and pages with `connect`. All that they see must fit the model. */
import { createServer } from 'node:http';
import { isDeepStrictEqual } from 'node:util';
import type { Observable } from 'rxjs';
import { defer, EMPTY, ignoreElements, merge, repeat, tap, timer } from 'rxjs';
import { WebSocket } from 'ws';
import type { Api, ClientFrame, ServerFrame } from '../../adapters/app/client/connect.js';
import { connect } from '../../adapters/app/client/connect.js';
import { AppState } from '../../adapters/app/data/app-state.js';
import { isUnavailable, Refused } from '../../adapters/app/errors.js';
import { readOnce } from '../../adapters/app/local.js';
import { startApp } from '../../adapters/app/node.js';
import type { Seats, Tables } from './app-model.js';
import { Model, seatsApp, viewOf } from './app-model.js';
import type { Cluster, StartOptions } from './cluster.js';
import type { Process } from './system.js';
import type { User, Workload } from './workload.js';
import { simulateWorkload } from './workload.js';

const queries = ['progress', 'mine', 'front', 'first'] as const;
const pagePort = 2;
const hostOf = (address: string): string => address.replace(/:.*/, '');

export function simulateSeats(seed: number, run = 0): Promise<string> {
  return simulateWorkload((cluster) => new AppWorkload(cluster), seed, run);
}

class AppWorkload implements Workload {
  writes = 0;
  private isOpen = true;
  private readonly hold;
  private readonly model;
  private readonly processes = new Set<Process>();
  /** The checks that wait for the first transaction, which shows what a backup had. */
  private early: (() => void)[] | null = [];

  /** `mails`: by their tickets. `inherited`: a state that the backup must have. */
  constructor(
    private readonly cluster: Cluster,
    private readonly mails = new Map<string, { readonly key: string; isSent: boolean }>(),
    inherited?: Model['newest'],
  ) {
    const { system } = cluster;
    const hold = (this.hold = cluster.hold.bind(cluster));
    const model = (this.model = new Model(hold));
    const show = (state: AppState, revision: number): void => {
      if (!this.processes.has(system.current) || (revision === 0 && this.early === null)) return;
      readOnce(state, (db: Tables) => model.onApplied(db, revision));
      for (const check of this.early ?? []) check();
      this.early = null;
    };
    const apply = Reflect.get(AppState.prototype, 'apply');
    system.replace(AppState.prototype, {
      apply(this: AppState, ...args: Parameters<typeof apply>) {
        show(this, 0);
        const applied = apply.call(this, ...args);
        show(this, this.revision);
        return applied;
      },
    });
    this.check(() => {
      const kept = model.states[inherited?.place ?? 0];
      hold(isDeepStrictEqual(kept?.entry, inherited?.entry), 'the backup lacks a command');
    });
  }

  startNode(options: StartOptions): ReturnType<Workload['startNode']> {
    this.processes.add(this.cluster.system.current);
    const node = startApp(seatsApp(this.sendMail), {
      ...options,
      onError: (error, source) =>
        this.hold(/mail is down|timeoutMs/.test(String(error)), `${source}: ${String(error)}`),
    });
    const server = createServer();
    server.listen(pagePort, hostOf(node.address), () => undefined);
    node.attach(server, { authenticate: ({ url = '' }) => url.split('?')[1] });
    return { node, ...this.userOf(node.as(node.id), node.id, false) };
  }

  /** Two of the pages have the same user. */
  connect(addresses: readonly string[]): User {
    const pages = ['ann', 'ann', 'bob'].map((user, first) => {
      const urls = [...addresses.slice(first), ...addresses.slice(0, first)].map(
        (address) => `ws://${hostOf(address)}:${pagePort}/live?${user}`,
      );
      return this.userOf(
        connect<Seats>(urls, { webSocket: this.checkingSocket(user) }),
        user,
        true,
      );
    });
    return {
      load$: merge(...pages.map(({ load$ }) => load$)),
      isSettled: async () =>
        (await Promise.all(pages.map((page) => page.isSettled()))).every(Boolean),
    };
  }

  quiesce(): void {
    this.isOpen = false;
  }

  branch(): Workload {
    return new AppWorkload(this.cluster, this.mails, this.model.newest);
  }

  private check(check: () => void): void {
    if (this.early === null) check();
    else this.early.push(check);
  }

  private readonly sendMail = async (ticket: string, key: string): Promise<void> => {
    const { random, system } = this.cluster;
    const mail = this.mails.get(ticket) ?? { key, isSent: false };
    this.mails.set(ticket, mail);
    this.hold(this.model.mails.has(ticket), `a task runs for ${ticket}, which is not committed`);
    this.hold(mail.key === key, `the task for ${ticket} has a second idempotency key`);
    await system.delay(random.below(200));
    if (random.chance(0.2)) throw new Error('mail is down');
    mail.isSent = true;
  };

  private userOf(api: Api<Seats>, user: string, isPage: boolean): User {
    const { model, hold, mails } = this;
    const { random } = this.cluster;
    const view: Record<string, unknown> = {};
    let shown = model.newest.place;
    const onValue = (name: string, value: unknown): void => {
      view[name] = value;
      if (typeof value !== 'number') return;
      hold(value >= shown, `a query of ${user} goes back from ${shown} to ${value}`);
      shown = value;
    };
    const values = queries.map((name) =>
      (api.query[name]() as Observable<unknown>).pipe(tap((value) => onValue(name, value))),
    );
    const call = async (): Promise<void> => {
      const place = await this.call(api);
      // A node that is behind gives its own program a result without the queries.
      hold(!isPage || shown >= place, `the queries of ${user} lack its finished command`);
    };
    const calls$ = defer(() => (this.isOpen ? call() : EMPTY)).pipe(
      repeat({ delay: () => timer(random.below(random.oneOf(5, 800))) }),
    );
    return {
      load$: merge(...values, calls$, isPage ? calls$ : EMPTY).pipe(ignoreElements()),
      isSettled: () =>
        Promise.resolve(
          model.newest.seats.length === 0 &&
            [...model.mails].every((ticket) => mails.get(ticket)?.isSent) &&
            isDeepStrictEqual(view, viewOf(model.newest, user)),
        ),
    };
  }

  /** Resolves with the place of the command in the journal, or 0. */
  private async call(api: Api<Seats>): Promise<number> {
    const { model, hold } = this;
    const { random } = this.cluster;
    const [id, seat, begin] = [crypto.randomUUID(), `${random.below(10)}`, model.newest.place];
    try {
      const command = random.chance(0.8) ? api.command.hold : api.command.free;
      const { place, ticket } = await command({ id, seat, afterMs: random.below(1500) });
      const entry = model.states[place]?.entry;
      hold(entry?.id === id && entry.ticket === ticket, `the result of ${id} is not committed`);
      this.writes += 1;
      return place;
    } catch (error) {
      if (!isUnavailable(error) && !(error instanceof Refused)) throw error;
      const { code, outcome } = error;
      if (outcome !== 'unknown') model.decide(id, 'reported as not applied');
      const held = model.states.slice(begin).flatMap(({ seats }) => seats);
      hold(
        isUnavailable(error) || held.some((each) => each.seat === seat && each.ticket === code),
        `no committed state during the call ${id} explains its refusal`,
      );
      return 0;
    }
  }

  /** After each step, all queries of a page must have the values of its revision. */
  private checkingSocket(user: string): new (url: string) => WebSocket {
    let newest = 0;
    const onStep = (values: Record<string, unknown>, revision: number): void => {
      this.hold(revision >= newest, `${user} gets revision ${revision} after ${newest}`);
      newest = revision;
      this.check(() => {
        const view = viewOf(this.model.at(revision), user);
        const [got, wanted] = [{ ...view, ...values }, view].map((each) => JSON.stringify(each));
        this.hold(got === wanted, `${user} sees ${got} at revision ${revision}, not ${wanted}`);
      });
    };
    return class extends WebSocket {
      private readonly names = new Map<unknown, string>();

      constructor(url: string) {
        super(url);
        const values: Record<string, unknown> = {};
        const revisions = new Set<number>();
        this.on('message', (data: Buffer) => {
          const frame = JSON.parse(data.toString()) as ServerFrame;
          if (frame.type === 'next') {
            values[this.names.get(frame.id) ?? ''] = frame.value;
            revisions.add(frame.revision);
          }
          if (frame.more || this.readyState !== WebSocket.OPEN) return;
          for (const revision of revisions) onStep({ ...values }, revision);
          revisions.clear();
        });
      }

      override send(text: string): void {
        const frame = JSON.parse(text) as ClientFrame;
        if (frame.type === 'subscribe') this.names.set(frame.id, frame.name);
        super.send(text);
      }
    };
  }
}
