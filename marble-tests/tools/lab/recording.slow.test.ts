/** The traces of real nodes, as the lab shows them. */
import { describe, expect, it } from 'vitest';
import { recordedRun } from '../../../adapters/tools/lab/recording.js';
import type { Run } from '../../../adapters/tools/lab/run/history.js';
import { partsOf } from '../../../adapters/tools/lab/trace-lines.js';
import type { Options, Simulation } from '../../trace/simulation.js';
import { scriptedRun } from '../../trace/simulation.js';

const sentencesOf = ({ events }: Run): string[] => events.map(({ text }) => text);

/** The leader is cut off with an entry of its own, and returns. Then the next leader is killed. */
function incident(options: Options = {}): [string, string, Simulation] {
  const cluster = scriptedRun({ withTimes: true, ...options });
  const first = cluster.leader();
  cluster.propose(first);
  cluster.advance(300);
  cluster.isolate(first);
  cluster.propose(first);
  cluster.advance(5000);
  const second = cluster.leader();
  cluster.propose(second);
  cluster.advance(300);
  cluster.network.cut.clear();
  cluster.advance(1000);
  cluster.member(second).crash();
  cluster.advance(4000);
  return [first, second, cluster];
}

describe('a run from traces', () => {
  it('tells what has happened', () => {
    const [first, second, { lines }] = incident();
    const run = recordedRun([lines.join('\n')]);
    const sentences = sentencesOf(run).join('\n');
    expect(sentences).toMatch(new RegExp(`${first} leads term 1, with [23] of 3 votes: `));
    expect(sentences).toContain(`${first} has reached no majority for a while, and stops leading.`);
    expect(sentences).toMatch(
      new RegExp(`${first} deletes the command \\w{8}, .* of ${second}\\.`),
    );
    expect(sentences).toContain(`The trace of ${second} ends here.`);
    expect(sentences).toContain(`The leader ${second} is silent, so `);
    expect(run.violations).toEqual([]);
  });

  it('has the state of each node at each moment', () => {
    const [first, second, { lines }] = incident();
    const { views, nodes } = recordedRun([lines.join('\n')]);
    expect(nodes).toEqual(['a', 'b', 'c']);
    expect(views.get(second)?.at(-1)).toMatchObject({ state: 'silent', role: 'leader' });
    const last = views.get(first)?.at(-1);
    const texts = last?.log.map(({ kind }) => kind);
    expect(texts).toEqual(['config', 'term', 'digest', 'term', 'digest', 'term']);
    expect(last).toMatchObject({ state: 'up', snapshotIndex: 0, durableIndex: 6, commitIndex: 6 });
  });

  it('shows which messages were lost', () => {
    const [first, second, { lines }] = incident();
    const { messages } = recordedRun([lines.join('\n')]);
    const lost = messages.filter(({ isLost }) => isLost);
    expect(lost.some(({ to }) => to === first)).toBe(true);
    const other = ['a', 'b', 'c'].filter((id) => id !== first && id !== second).join();
    expect(lost.every(({ from, to }) => from !== other || to !== other)).toBe(true);
    expect(messages.filter(({ sentAt, isLost }) => isLost && sentAt < 100)).toEqual([]);
  });

  it('does not show a commit update as lost if the next call has replaced it', () => {
    const cluster = scriptedRun({ withTimes: true });
    const leader = cluster.leader();
    cluster.advance(300);
    cluster.propose(leader);
    cluster.advance(300);
    const lines = cluster.lines.flatMap((line) => {
      const [parsed] = partsOf(line);
      if (parsed?.event !== 'send' || parsed.message?.type !== 'appendEntriesCall') return [line];
      const entries = { ...parsed.message.entries, list: [] };
      const message = { ...parsed.message, entries, commitIndex: 99 };
      return [JSON.stringify({ ...parsed, message }), line];
    });
    expect(lines.length).toBeGreaterThan(cluster.lines.length);
    expect(recordedRun([lines.join('\n')]).messages.filter(({ isLost }) => isLost)).toEqual([]);
  });

  it('names slow disks', () => {
    const [, , { lines }] = incident({ profile: { writeMs: 900 } });
    const sentences = sentencesOf(recordedRun([lines.join('\n')])).join('\n');
    expect(sentences).toMatch(/The disk of \w has taken \d{3} ms for a write\./);
  });

  it('names the disk of a leader as the cause of an election', () => {
    const cluster = scriptedRun({ withTimes: true, traced: false });
    const leader = cluster.leader();
    cluster.advance(300);
    cluster.member(leader).stalledUntilMs = cluster.world.time.now + 3000;
    cluster.propose(leader);
    cluster.advance(3500);
    const run = recordedRun([...cluster.recordings.values()].map((lines) => lines.join('\n')));
    expect(sentencesOf(run).join()).toMatch(
      new RegExp(`The disk of ${leader} takes 3000 ms for a write, so \\w asks`),
    );
  });

  it('is joined from the files of several nodes, which may begin and end in a line', () => {
    const { lines } = incident()[2];
    const of = (id: string): string =>
      `ode":"${id}"}\n${lines.filter((line) => line.includes(`"node":"${id}"`)).join('\n')}\n{"ver`;
    const [whole, joined] = [[lines.join('\n')], ['b', 'a', 'c'].map(of)].map((texts) =>
      recordedRun(texts),
    );
    expect(joined?.violations).toEqual([]);
    expect(joined?.messages.length).toBe(whole?.messages.length);
    expect(joined?.views.get('a')).toEqual(whole?.views.get('a'));
  });

  it('shows the minute around the last start of a node, from the state before it', () => {
    const cluster = scriptedRun({ withTimes: true });
    const leader = cluster.leader();
    const follower = leader === 'a' ? 'b' : 'a';
    cluster.propose(leader);
    cluster.advance(100_000);
    cluster.member(follower).crash();
    cluster.member(follower).start();
    cluster.advance(100_000);
    const run = recordedRun([cluster.lines.join('\n')]);
    expect(run.plan.until).toBeCloseTo(60_000, 0);
    expect(sentencesOf(run)).toEqual([`${follower} starts, with the entries up to 3 on its disk.`]);
    expect(run.events[0]?.at).toBeGreaterThan(49_900);
    expect(run.views.get(leader)?.[0]).toMatchObject({ at: 0, role: 'leader', commitIndex: 3 });
  });

  it('names a process that hangs', () => {
    const cluster = scriptedRun({ withTimes: true });
    cluster.advance(9000);
    const lines = cluster.lines.filter((line) => {
      const { node, at } = JSON.parse(line) as { node: string; at: number };
      return node !== 'a' || at < 4000 || at > 7000;
    });
    const run = recordedRun([lines.join('\n')]);
    const sentence = sentencesOf(run).find((text) => text.startsWith('a is silent'));
    expect(sentence).toMatch(/^a is silent for 3\d{3} ms: its process has ended, or hangs\.$/);
    expect(run.views.get('a')?.some(({ state }) => state === 'silent')).toBe(true);
  });

  it('leaves out an earlier cluster that wrote to the same files', () => {
    const later = incident({ seed: 2 })[2].lines.map((line) =>
      line.replace(/"at":([\d.]+)/, (_, at) => `"at":${Number(at) + 15_000}`),
    );
    const run = recordedRun([[...incident()[2].lines, ...later].join('\n')]);
    expect(run).toEqual(recordedRun([later.join('\n')]));
    expect(run.violations).toEqual([]);
  });

  it('shows two leaders in a term, and copies that differ', () => {
    const { lines } = incident()[2];
    const forged = lines.map((line) => {
      const { node, event } = JSON.parse(line) as { node: string; event: string };
      if (event === 'becomeLeader')
        return `${line}\n${line.replace(`"node":"${node}"`, '"node":"x"')}`;
      return event === 'apply' && node === 'a' ? line.replace(/,"\w{8}"\]/, ',"00000000"]') : line;
    });
    expect(recordedRun([forged.join('\n')]).violations).toEqual(
      expect.arrayContaining([
        expect.stringMatching(/^Two leaders in term 1: \w and x\.$/),
        expect.stringMatching(/^The copies differ for good: .* the command 00000000/),
      ]),
    );
  });

  it('shows the time of the first violation, also if elections follow much later', () => {
    const elected = incident()[2].lines.find((line) => line.includes('becomeLeader')) ?? '';
    const leads = (at: number, node: string, term: number): string =>
      JSON.stringify({ ...(JSON.parse(elected) as object), at, node, term });
    const run = recordedRun([leads(1000, 'a', 1), leads(1200, 'b', 1), leads(500_000, 'c', 2)]);
    expect(run.recordedAt).toBe(1000);
    expect(run.events.filter(({ mark }) => mark === 'violation')).toMatchObject([{ at: 200 }]);
  });

  it('needs a trace', () => {
    expect(() => recordedRun(['{}', 'null\n'])).toThrow('not recordings');
  });
});
