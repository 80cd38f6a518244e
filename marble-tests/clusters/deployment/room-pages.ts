/** Simulated pages of one room, and their relay. All their requests go into one history. */
import { Observable, Subscription } from 'rxjs';
import type { Subscriber } from 'rxjs';
import { subjectChannel } from '../../../adapters/network/channel/channel-network.js';
import type { Member, Room, RoomOptions, RoomStatus } from '../../../adapters/node/room/room.js';
import { RequestError, room } from '../../../adapters/node/room/room.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import {
  CallHistory,
  NotDone,
} from '../../../adapters/tools/testing/linearizability/call-history.js';
import { Folder } from './disk.js';
import { Process, System } from './system.js';

/** The state lists all moves, so that a lost or repeated one shows. The last one is a register. */
type Moves = readonly string[];
type Options = Partial<RoomOptions<Moves, string, true, number>>;

export const game = {
  reducer: (moves: Moves, move: string) => ({ state: [...moves, move], result: true as const }),
  initialState: [] as Moves,
};

export class Page {
  readonly disk = new MemoryDisk<Uint8Array, Uint8Array>();
  readonly process = new Process('page', 'page', new Folder());
  subscription = Subscription.EMPTY;
  room!: Room<Moves, string, true, number>;
  status: RoomStatus<number> | undefined;
  members: readonly Member<number>[] = [];
  moves: Moves = [];
  /** The options of each run. */
  options: Options = {};
  socket: Subscriber<string> | undefined;
  /** The share of its frames that is lost, in each direction. */
  loss = 0;
  /** When its link has passed on the last frame. */
  freeAt = 0;

  constructor(readonly latencyMs: number) {}

  /** `onFault` is called if `applied$` skips or repeats a move. */
  show(opened: Page['room'], onFault: (text: string) => void): void {
    this.room = opened;
    let before: Moves | undefined;
    opened.applied$.subscribe(({ isSnapshot, command, state }) => {
      const expected = isSnapshot ? state : [...(before ?? state.slice(0, -1)), command];
      if (state.length !== expected.length || state.at(-1) !== expected.at(-1)) {
        onFault(`applied$ has ${command} after ${before?.length} moves, of ${state.length}`);
      }
      before = state;
    });
    opened.status$.subscribe((status) => (this.status = status));
    opened.members$.subscribe((members) => (this.members = members));
    opened.state$.subscribe((moves) => (this.moves = moves));
  }
}

export class RoomPages {
  readonly system: System;
  readonly pages: Page[] = [];
  readonly history: CallHistory;
  readonly acknowledged: string[] = [];
  /** Errors of rooms, and warnings. */
  readonly faults: string[] = [];
  bytesPerMs = Infinity;
  private calls = 0;

  constructor(seed: number) {
    this.system = new System(seed);
    this.history = new CallHistory();
  }

  get running(): Page[] {
    return this.pages.filter(({ subscription }) => !subscription.closed);
  }

  /** Opens a page with an empty store. The first one founds the room. */
  add(options: Options = {}, latencyMs = this.system.random.between(1, 40)): Page {
    const page = new Page(latencyMs);
    page.options = options;
    this.pages.push(page);
    this.open(page);
    return page;
  }

  open(page: Page, options = page.options): void {
    const { random } = this.system;
    const writeMs = () => random.between(1, 20);
    const survivors = (count: number) => random.between(0, count);
    const socket$ = new Observable<string>((socket) => void (page.socket = socket));
    this.system.current = page.process;
    page.status = undefined;
    page.subscription = room({
      ...game,
      name: 'game',
      about: this.pages.indexOf(page),
      create: page === this.pages[0],
      channels: subjectChannel(
        Object.assign(socket$, { next: (text: string) => this.send(page, text) }),
      ),
      store: () => memoryStore(page.disk, { writeMs, survivors }),
      snapshotEvery: { entries: 30 },
      onWarning: (text) => this.faults.push(text),
      ...options,
    }).subscribe({
      next: (opened) => page.show(opened, (text) => this.faults.push(text)),
      error: (error: unknown) => this.faults.push(String(error)),
    });
  }

  /** Resolves with null if the request has failed. */
  request(page: Page, op: 'put' | 'get'): Promise<unknown> {
    const client = (this.calls += 1);
    const value = String(client);
    const { dispatch, read } = page.room;
    this.system.current = page.process;
    return this.history.call(
      { client, op, key: 'last', ...(op === 'put' && { value }) },
      async () => {
        try {
          if (op === 'get') return await read((moves) => moves.at(-1) ?? null);
          await dispatch(value);
          this.acknowledged.push(value);
          return true;
        } catch (error) {
          throw error instanceof RequestError && error.outcome === 'notApplied'
            ? new NotDone()
            : error;
        }
      },
    );
  }

  async pass(ms: number): Promise<void> {
    let isOver = false;
    this.system.after(this.system.operator, ms, () => (isOver = true));
    await this.until(() => isOver, Infinity);
  }

  async until(isDone: () => boolean, limitMs = 60_000): Promise<void> {
    const end = this.system.now + limitMs;
    while (!isDone()) {
      if (this.system.now > end) {
        const views = this.running.map(({ status, members }) => JSON.stringify([status, members]));
        throw new Error([`never: ${String(isDone)}`, ...this.faults, ...views].join('\n'));
      }
      await this.system.step();
    }
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await this.until(() => isSettled);
    return promise;
  }

  /** Waits until each running page is ready, and sees the others and their votes. */
  agree(): Promise<void> {
    return this.until(() =>
      this.running.every(({ status, members }, _, all) => {
        const { length } = all.filter(({ options }) => options.mayVote !== false);
        const online = members.filter(({ isOnline }) => isOnline);
        const voters = online.filter(({ isVoter }) => isVoter);
        return (
          status?.phase === 'ready' &&
          online.length === all.length &&
          voters.length === Math.min(length, 5) &&
          (length === 2 || members.every(({ isVoter, isOnline }) => isOnline || !isVoter))
        );
      }),
    );
  }

  private send(from: Page, text: string): void {
    const { system } = this;
    for (const to of this.pages) {
      const { socket } = to;
      if (to === from || socket?.closed !== false) continue;
      if (system.random.chance(from.loss + to.loss)) continue;
      to.freeAt = Math.max(to.freeAt, system.now) + text.length / this.bytesPerMs + 0.001;
      const ms = to.freeAt - system.now + from.latencyMs + to.latencyMs;
      system.after(to.process, ms, () => socket.next(text));
    }
  }
}
