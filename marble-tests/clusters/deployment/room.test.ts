/** Rooms under joins, leaves, crashes and wiped stores. */
import { describe, expect, it } from 'vitest';
import { seeds, sized } from '../../search.js';
import type { Page } from './room-pages.js';
import { game, RoomPages } from './room-pages.js';

/** Afterwards, all requests must be linearizable, and each page must have each move once. */
async function simulate(seed: number, run: (group: RoomPages, founder: Page) => Promise<void>) {
  const group = new RoomPages(seed);
  try {
    const founder = group.add();
    await group.settle(group.request(founder, 'put'));
    await run(group, founder);
    await group.agree();
    for (const page of group.running) {
      expect(await group.settle(group.request(page, 'get'))).not.toBeNull();
      expect(group.acknowledged.filter((move) => !page.moves.includes(move))).toEqual([]);
      expect(new Set(page.moves).size).toBe(page.moves.length);
    }
    for (const page of group.running) page.subscription.unsubscribe();
    await group.pass(1000);
  } finally {
    group.system.restore();
  }
  expect(group.faults).toEqual([]);
  group.history.check();
}

/** Random pages put and get, until the returned function is called. */
function load(group: RoomPages, pages?: readonly Page[]) {
  const { system } = group;
  const pending = new Map<Page, Promise<unknown>>();
  system.current = system.operator;
  const timer = setInterval(() => {
    const page = system.random.pick(pages ?? group.running);
    if (page === undefined || pending.has(page) || page.process.backlog !== null) return;
    const request = group.request(page, system.random.oneOf('put', 'get'));
    pending.set(
      page,
      request.then(() => pending.delete(page)),
    );
  }, 150);
  return () => {
    clearInterval(timer);
    return group.settle(Promise.all(pending.values()));
  };
}

const steps = sized({ gate: 25, campaign: 100 });

describe.each(seeds)('a room, with the seed %i', (seed) => {
  it('goes on after each single join, leave, crash or wiped store', () =>
    simulate(seed, async (group) => {
      const { random } = group.system;
      const stopLoad = load(group);
      for (let step = 0; step < steps; step += 1) {
        const { running, pages } = group;
        const page = random.pick(running) as Page;
        const closed = random.pick(pages.filter((each) => !running.includes(each)));
        if (running.length < random.between(2, 8)) {
          if (closed && random.chance(0.5)) group.open(closed);
          else group.add();
        } else if (running.length > 2 && random.chance(0.5)) page.subscription.unsubscribe();
        else await group.settle(page.room.leave());
        await group.agree();
        const other = random.pick(group.running) as Page;
        expect(await group.settle(group.request(other, 'put'))).toBe(true);
      }
      await stopLoad();
    }));

  it('loses nothing when faults overlap, and goes on when its members return', () =>
    simulate(seed, async (group) => {
      const { system } = group;
      const { random } = system;
      const stopLoad = load(group);
      const wiped = new Set<Page>();
      const later = (work: () => void) =>
        system.after(system.operator, random.between(0, random.oneOf(500, 5000, 20_000)), work);
      const reopen = (page: Page) => {
        if (page.subscription.closed && !wiped.has(page)) group.open(page);
      };
      const faults: ((page: Page) => unknown)[] = [
        () => group.pages.length - wiped.size < 7 && group.add(),
        (page) =>
          page.room.leave().then(
            () => later(() => reopen(page)),
            () => undefined,
          ),
        (page) => {
          page.subscription.unsubscribe();
          later(() => reopen(page));
        },
        (page) => {
          if (group.running.length < 5 || wiped.size === 5) return;
          page.subscription.unsubscribe();
          wiped.add(page);
          group.add();
        },
        (page) => {
          page.loss = random.oneOf(0.2, 1);
          later(() => (page.loss = 0));
        },
        (page) => {
          page.process.backlog ??= [];
          later(() => system.thaw(page.process));
        },
        (page) => page.socket?.complete(),
      ];
      for (let count = random.between(1, 5); count > 0; count -= 1) group.add();
      for (let step = 0; step < 2 * steps; step += 1) {
        await group.pass(random.between(0, random.oneOf(100, 1000, 5000)));
        const awake = group.running.filter(({ process }) => process.backlog === null);
        const leaders = awake.filter(({ status }) => status?.role === 'leader');
        const page = random.pick([...awake, ...leaders]);
        if (page === undefined) continue;
        system.current = page.process;
        random.pick(faults)?.(page);
      }
      await stopLoad();
      await group.pass(45_000);
      // The room may have lost a majority of its stores, and must then wait for them.
      if (group.running.every(({ status }) => status?.phase !== 'ready')) wiped.clear();
      group.pages.forEach(reopen);
    }));

  it('is not disturbed by a member that goes on alone, and crashes meanwhile', () =>
    simulate(seed, async (group) => {
      const { system } = group;
      const others = [...group.running, group.add(), group.add()];
      for (let crashMs = 0; crashMs < 60; crashMs += system.random.between(5, 20)) {
        const page = group.add();
        await group.agree();
        page.loss = 1;
        await group.until(() => page.status?.waitingFor.length === others.length);
        system.current = page.process;
        void Promise.allSettled([page.room.continueAlone()]);
        await group.pass(crashMs);
        page.subscription.unsubscribe();
        page.loss = 0;
        group.open(page);
        await group.pass(2000);
        // It is a rival, or still a member whose requests are linearizable.
        for (const each of page.status?.hasRival ? others : group.running) {
          expect(await group.settle(group.request(each, 'put'))).toBe(true);
        }
        page.subscription.unsubscribe();
      }
      expect([...new Set(group.faults.splice(0))]).toEqual([expect.stringContaining('same name')]);
    }));

  it('never stops its host, whatever the guests without a vote do', () =>
    simulate(seed, async (group, host) => {
      const { system } = group;
      const { random } = system;
      const stopLoad = load(group);
      const hostId = host.room.id;
      const watching = host.room.members$.subscribe((members) => {
        const voters = members.filter(({ isVoter }) => isVoter);
        if (voters.some(({ id }) => id !== hostId)) group.faults.push('a guest votes');
      });
      const faults: ((guest: Page) => unknown)[] = [
        (guest) =>
          guest.subscription.closed ? group.open(guest) : guest.subscription.unsubscribe(),
        (guest) => guest.subscription.closed || guest.room.leave().catch(() => undefined),
        (guest) => (guest.loss = random.oneOf(0, 0.2, 1)),
        () => group.pages.forEach(({ socket }) => socket?.complete()),
      ];
      const guests = Array.from({ length: 5 }, () => group.add({ mayVote: false }));
      for (let step = 0; step < 2 * steps; step += 1) {
        const guest = random.pick(guests) as Page;
        system.current = guest.process;
        random.pick(faults)?.(guest);
        await group.pass(random.between(0, random.oneOf(100, 1000, 20_000)));
        expect(await group.settle(group.request(host, 'put'))).toBe(true);
      }
      for (const guest of guests) guest.loss = 0;
      await stopLoad();
      await group.pass(15_000);
      watching.unsubscribe();
    }));

  it('comes together after a split, with all moves of the side that stays', () =>
    simulate(seed, async (group, founder) => {
      const { system } = group;
      const { random } = system;
      const others = [founder, group.add(), group.add()];
      for (let round = 0; round < steps / 5; round += 1) {
        const page = group.add();
        await group.agree();
        page.loss = 1;
        await group.until(() => page.status?.canContinueAlone === true);
        system.current = page.process;
        await group.settle(page.room.continueAlone());
        await group.settle(page.room.dispatch('alone'));
        const stopLoad = load(group, others);
        page.loss = random.oneOf(0, 0.1);
        await group.until(() => page.status?.hasRival === true);
        // A crash at any step leaves the old data, a newcomer, or a member.
        for (let tries = 3; tries > 0 && page.moves.includes('alone'); tries -= 1) {
          system.current = page.process;
          void Promise.allSettled([page.room.rejoin()]);
          await group.pass(random.between(0, random.oneOf(200, 2000)));
          page.subscription.unsubscribe();
          page.moves = [];
          group.open(page);
          await group.until(() => page.status?.phase === 'ready');
        }
        page.loss = 0;
        system.current = page.process;
        if (page.moves.includes('alone')) await group.settle(page.room.rejoin());
        await stopLoad();
        await group.agree();
        expect(await group.settle(group.request(page, 'put'))).toBe(true);
        expect(page.moves).not.toContain('alone');
        await group.settle(page.room.leave());
      }
      expect([...new Set(group.faults.splice(0))]).toEqual([expect.stringContaining('same name')]);
    }));

  it('keeps the moves of one side if both sides rejoin at about the same time', () =>
    simulate(seed, async (group, founder) => {
      const { system } = group;
      const pages = [founder, group.add()];
      for (let round = 0; round < steps / 5; round += 1) {
        await group.agree();
        founder.loss = 1;
        for (const [at, page] of pages.entries()) {
          await group.until(() => page.status?.canContinueAlone === true);
          system.current = page.process;
          await group.settle(page.room.continueAlone());
          await group.settle(page.room.dispatch(`side ${at} of ${round}`));
        }
        founder.loss = 0;
        await group.until(() => pages.every(({ status }) => status?.hasRival));
        const calls = [];
        for (const page of pages) {
          system.current = page.process;
          calls.push(Promise.allSettled([page.room.rejoin()]));
          await group.pass(system.random.between(0, 150));
        }
        await group.settle(Promise.all(calls));
        await group.pass(5000);
        system.current = founder.process;
        if (founder.status?.hasRival) await group.settle(founder.room.rejoin());
        await group.agree();
        for (const { moves } of pages) expect(moves.at(-1)).toMatch(`of ${round}`);
        expect(await group.settle(group.request(founder, 'put'))).toBe(true);
      }
      expect([...new Set(group.faults.splice(0))]).toEqual([expect.stringContaining('same name')]);
    }));

  it('takes back a member that had left before the room went on alone', () =>
    simulate(seed, async (group, founder) => {
      const { system } = group;
      const friend = group.add();
      for (let round = 0; round < steps / 5; round += 1) {
        await group.agree();
        await group.settle(friend.room.leave());
        const visitor = group.add();
        await group.agree();
        visitor.subscription.unsubscribe();
        await group.until(() => founder.status?.canContinueAlone === true);
        system.current = founder.process;
        await group.settle(founder.room.continueAlone());
        expect(await group.settle(group.request(founder, 'put'))).toBe(true);
        group.open(friend);
      }
    }));

  it('takes moves while a newcomer loads 1 MB over a slow link', () =>
    simulate(seed, async (group, founder) => {
      for (let at = 0; at < 40; at += 1) {
        await group.settle(founder.room.dispatch(String(at).padEnd(25_000)));
      }
      group.bytesPerMs = 125;
      const newcomer = group.add({}, 150);
      for (let second = 0; second < 10; second += 1) {
        expect(await group.settle(group.request(founder, 'put'))).toBe(true);
        await group.pass(1000);
      }
      expect(newcomer.status?.phase).toBe('joining');
    }));

  it('applies a burst of a newcomer in order, before it leaves', () =>
    simulate(seed, async (group, founder) => {
      const { room } = group.add();
      const burst = Array.from({ length: 1000 }, (_, at) => `burst ${at}`);
      await group.settle(Promise.all([...burst.map((move) => room.dispatch(move)), room.leave()]));
      expect(founder.moves.slice(1)).toEqual(burst);
      await group.settle(group.request(founder, 'put'));
    }));

  it('activates a new reducer without an absent voter, and refuses the old program', () =>
    simulate(seed, async (group, founder) => {
      const [second, third] = [group.add(), group.add()];
      await group.agree();
      third.subscription.unsubscribe();
      for (const page of [founder, second]) {
        page.subscription.unsubscribe();
        group.open(page, {
          version: 2,
          previous: game,
          migrate: (moves: readonly string[]) => moves,
        });
      }
      await group.pass(25_000);
      group.open(third);
      await group.until(() => third.subscription.closed);
      await group.pass(1000);
      expect(group.faults.splice(0).join()).toContain('ReducerVersionError');
    }));
});

it('a full room refuses a newcomer, until a member leaves', () =>
  simulate(1, async (group, founder) => {
    while (group.pages.length < 33) group.add({}, 1);
    await group.until(() => group.faults.length > 0);
    expect(group.faults.splice(0)).toEqual([expect.stringMatching(/^Overloaded.*32 members/)]);
    await group.settle(founder.room.leave());
    group.add({}, 1);
    await group.until(() => group.running.every(({ status }) => status?.phase === 'ready'));
    expect(group.running).toHaveLength(32);
    await group.settle(Promise.all(group.running.slice(1).map(({ room }) => room.leave())));
  }));
