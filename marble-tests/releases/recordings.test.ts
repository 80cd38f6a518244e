/** A recording of any release opens. The replay says where today's core differs. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { delayWhen, filter, map, timer, VirtualTimeScheduler } from 'rxjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { recordedRun } from '../../adapters/tools/lab/recording.js';
import { replay } from '../../adapters/trace/replay.js';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';
import { baseline, current, releases, type Version } from './versions.js';

interface Situation {
  readonly voters?: string;
  readonly writeMs?: number;
  readonly removes?: boolean;
  readonly oneWayMs: (now: number) => number;
  readonly isLost?: (now: number, ends: readonly string[]) => boolean;
}

const removal: Situation = { oneWayMs: () => 1, removes: true };

/** Each hand-over of b to a costs an election, so to the other voters b fails as the leader. */
const failedOffers: Situation = {
  oneWayMs: () => 1,
  isLost: (_, ends) => ends.includes('a') && !ends.includes('b'),
  voters: 'abcde',
};

const situations: Record<string, Situation> = {
  'a preferred node that is cut off twice': {
    oneWayMs: () => 1,
    isLost: (now, ends) => ends.includes('a') && now % 30_000 > 20_000,
  },
  'links that stand still for a second, every 20 seconds': {
    oneWayMs: (now) => Math.max(1, 1000 - (now % 20_000)),
  },
  'a preferred node that reaches no voter but the leader': failedOffers,
  'a follower that is removed': removal,
  'writes of 450 ms': { oneWayMs: () => 1, writeMs: 450 },
  'a round trip of 2 s': { oneWayMs: (now) => (now < 3000 ? 1 : 1000) },
};

async function recordingsOf(version: Version, situation: Situation): Promise<string[]> {
  const { oneWayMs, isLost, voters = 'abc', writeMs = 2, removes = false } = situation;
  const { loop, raft } = await version.import<typeof import('rxraft')>('rxraft');
  const { clock } = await version.import<typeof import('rxraft/clock')>('rxraft/clock');
  const { Recorder } =
    await version.import<typeof import('../../adapters/trace/index.js')>('rxraft/trace');
  const { memoryNetwork } =
    await version.import<typeof import('rxraft/network/memory')>('rxraft/network/memory');
  const { memoryStore } =
    await version.import<typeof import('rxraft/storage/memory')>('rxraft/storage/memory');
  const scheduler = new VirtualTimeScheduler(undefined, 90_000);
  const now = (): number => scheduler.now();
  let seed = 12345;
  const random = (): number => (seed = (seed * 48271) % 2147483647) / 2147483647;
  const network = memoryNetwork({
    link:
      (...ends) =>
      (packet$) =>
        packet$.pipe(
          filter(() => isLost?.(now(), ends) !== true),
          delayWhen(() => timer(oneWayMs(now()), scheduler)),
        ),
  });
  const initialVoters = voters.split('');
  const config = { voters: initialVoters, newVoters: ['a', 'b'], nonVoters: [] };
  const removal$ = timer(5000, scheduler).pipe(
    filter(() => removes),
    map(() => ({ type: 'configProposed', proposal: 1, config }) as const),
  );
  const files = initialVoters.map((id) => {
    const lines: string[] = [];
    const { create } = new Recorder({ write: (line) => lines.push(line), now, stateEvery: 50_000 });
    const { recovered, storage } = memoryStore(undefined, { writeMs: () => writeMs, scheduler });
    const priority = isLost && id < 'c' ? (id === 'a' ? 3 : 2) : 1;
    loop(raft({ id, initialVoters, priority, ...recovered }, undefined, create), {
      clock: clock({ scheduler, random }),
      storage,
      network: network.node(id),
      stateMachine: () => removal$,
    }).subscribe();
    return lines;
  });
  scheduler.flush();
  return files.map((lines) => lines.join('\n'));
}

afterEach(cleanUp);

describe.each([...releases.slice(-1), current])('a recording of $number', (version) => {
  const same = Object.entries(situations).filter(
    ([, situation]) => version === current || situation !== failedOffers,
  );
  it.each(same)('is replayed with %s', async (_, situation) => {
    vi.spyOn(console, 'warn').mockImplementation(() => undefined);
    const whole = await recordingsOf(version, situation);
    const cut = whole.map((text) => text.slice(text.lastIndexOf('{"recording"')));
    for (const texts of [whole, cut]) {
      const turns = [...replay(texts)];
      expect(turns.filter(({ isDifferent }) => isDifferent).map(({ at }) => at)).toEqual([]);
      expect(turns.at(-1)?.at).toBeGreaterThan(85_000);
    }
  });
});

it('a recording of the baseline shows where a failing leader now gets no offer', async () => {
  vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  const turns = [...replay(await recordingsOf(baseline, failedOffers))];
  const at = turns.findIndex(({ isDifferent }) => isDifferent);
  const offersToB = ({ actions }: (typeof turns)[number]) =>
    actions.filter(
      (each) =>
        each.type === 'sendMessage' && each.to === 'b' && each.message.type === 'timeoutNow',
    );
  expect(at).toBeGreaterThan(0);
  expect(turns.slice(0, at + 1).flatMap(offersToB)).toHaveLength(2);
  expect(turns.flatMap(({ error }) => error ?? [])).toEqual([]);
  expect(turns.at(-1)?.at).toBeGreaterThan(85_000);
});

async function replayed(texts: readonly string[]): Promise<{ code: number | null; text: string }> {
  const folder = temporaryFolder();
  const files = texts.map((_, at) => join(folder, `${at}.jsonl`));
  for (const [at, file] of files.entries()) writeFileSync(file, texts[at] ?? '');
  const { code, stdout } = await current.start(['replay', ...files]).ended;
  return { code, text: stdout.toString() };
}

describe.each(releases.slice(0, -1))('a recording of $number', (version) => {
  it('of a healthy cluster is replayed as recorded', async () => {
    const { code, text } = await replayed(await recordingsOf(version, { oneWayMs: () => 1 }));
    expect(text.slice(-200)).toMatch(
      /Replayed \d{4,} steps\. This version of rxraft acts as recorded/,
    );
    expect(code).toBe(0);
  });

  it('shows where a removed follower now gives up its leader, also in the lab', async () => {
    const texts = await recordingsOf(version, removal);
    const { code, text } = await replayed(texts);
    expect(text.slice(-400)).toMatch(/ c {2}follower .*This version of rxraft differs here/s);
    expect(code).toBe(1);
    const notes = recordedRun(texts).events.filter((event) => /recording/.test(event.text));
    expect(notes.map(({ node }) => node)).toEqual(['c']);
  });

  it.each(Object.entries(situations))('is replayed to its end with %s', async (_, situation) => {
    const turns = [...replay(await recordingsOf(version, situation))];
    expect(turns.flatMap(({ error }) => error ?? [])).toEqual([]);
    expect(turns.at(-1)?.at).toBeGreaterThan(85_000);
  });
});
