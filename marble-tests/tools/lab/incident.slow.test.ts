/** From an incident to a test, which fails with the core that has the bug, and only with that. */
import { afterEach, expect, it } from 'vitest';
import { testOfIncident } from '../../../adapters/tools/lab/as-test.js';
import { incidentAround, incidentOf, rerun, unpack } from '../../../adapters/tools/lab/incident.js';
import { recordedRun } from '../../../adapters/tools/lab/recording.js';
import type { RunEvent } from '../../../adapters/node/views/history.js';
import type { Run, SentMessage } from '../../../adapters/tools/lab/run/history.js';
import { textOfMessage } from '../../../adapters/trace/turn-text.js';
import type { Input, Message } from '../../../lib/index.js';
import type { MessageChange, ReplayedTurn } from '../../../adapters/trace/replay.js';
import { replay } from '../../../adapters/trace/replay.js';
import { Node } from '../../../lib/index.js';
import { scriptedRun } from '../../trace/simulation.js';

type Handler = (this: Node, input: Input) => void;
const { handle } = Node.prototype as { readonly handle: Handler };
const fixBug = (): void => void Object.assign(Node.prototype, { handle });
afterEach(fixBug);

/** Plants a bug: a node loses its vote before each request for it. */
function voteTwice(): void {
  const wrong: Handler = function (input) {
    const isVote = input.type === 'received' && input.message.type === 'requestVoteCall';
    if (isVote) Object.assign(this['state'], { votedFor: null });
    handle.call(this, input);
  };
  Object.assign(Node.prototype, { handle: wrong });
}

/** Two nodes often become candidates at the same time. */
function recordings(seed: number, ms = 5000): string[] {
  const cluster = scriptedRun({ seed, withTimes: true, traced: false, profile: { jitterMs: 400 } });
  cluster.advance(ms);
  return [...cluster.recordings.values()].map((lines) => lines.join('\n'));
}

function seedWithTwoLeaders(): number {
  let seed = 1;
  while (!recordedRun(recordings(seed)).violations.some(isSplit)) {
    expect((seed += 1)).toBeLessThan(300);
  }
  return seed;
}

it('shares ten seconds before the moment, and more if a violation needs it', async () => {
  voteTwice();
  const texts = recordings(seedWithTwoLeaders(), 20_000);
  const run = recordedRun(texts);
  const shared = async (shown: Run): Promise<Run> =>
    rerun(await incidentAround({ run: shown, at: run.plan.until, recordings: texts }));
  expect((await shared({ ...run, events: [] })).violations).toEqual([]);
  expect((await shared(run)).violations.some(isSplit)).toBe(true);
});

it('a test fails while the bug is there, and passes when it is fixed', async () => {
  voteTwice();
  const texts = recordings(seedWithTwoLeaders());
  const incident = await incidentOf(texts, 0, Infinity);
  expect((await rerun(incident)).violations).toContainEqual(expect.stringMatching(/^Two leaders/));
  fixBug();
  expect((await rerun(incident)).violations).toEqual([]);

  // From there on the others get the messages of this core.
  const turns = [...replay([await unpack(incident)])];
  const first = turns.find(({ isDifferent }) => isDifferent);
  const received = turns.slice(turns.indexOf(first as ReplayedTurn)).flatMap(({ inputs }) => {
    return inputs.filter(
      (each) => each.type === 'received' && each.message.from === first?.node.id,
    );
  });
  expect(received.length).toBeGreaterThan(5);
});

it('says where the core of the page first acts differently than the recorded one', () => {
  voteTwice();
  const texts = recordings(seedWithTwoLeaders());
  expect(differencesOf(recordedRun(texts))).toEqual([]);
  fixBug();
  const first = [...replay(texts)].find(({ isDifferent }) => isDifferent);
  const run = recordedRun(texts);
  const at = (first?.at ?? 0) - (run.recordedAt ?? 0);
  expect(differencesOf(run)).toMatchObject([{ node: first?.node.id, at }]);
});

const differencesOf = ({ events }: Run): RunEvent[] =>
  events.filter(({ mark }) => mark === 'differs');

const isSplit = (text: string): boolean => text.startsWith('Two leaders');

it('has the restarts of its time, and nothing from before', async () => {
  const cluster = scriptedRun({ withTimes: true, traced: false });
  cluster.advance(3000);
  const begin = cluster.world.time.now;
  cluster.advance(100);
  cluster.member('a').crash();
  cluster.advance(500);
  cluster.member('a').start();
  cluster.advance(2000);
  const texts = [...cluster.recordings.values()].map((lines) => lines.join('\n'));
  const turnsOf = (text: string): ReplayedTurn[] => [...replay([text])];
  const incident = turnsOf(await unpack(await incidentOf(texts, begin, Infinity)));
  expect(incident.filter(({ isStart }) => isStart).map(({ node }) => node.id)).toEqual(['a']);
  expect(incident.every(({ at, isDifferent }) => at >= begin && !isDifferent)).toBe(true);
});

function change(
  { recordedAt }: Run,
  how: MessageChange['change'],
  sent: readonly SentMessage[],
): string[] {
  return sent.map(({ from, to, sentAt, message }) => {
    const at = (recordedAt ?? 0) + sentAt;
    const text = textOfMessage(message as Message);
    return JSON.stringify({ change: how, from, to, at, message: text });
  });
}

it('shows what would have happened if a message had been lost, or had arrived', async () => {
  // A candidate of the first election would ask again for a lost vote.
  const cluster = scriptedRun({ withTimes: true, traced: false });
  const first = cluster.leader();
  cluster.advance(500);
  cluster.clients.transferLeadership(first, null);
  cluster.advance(2000);
  const texts = [...cluster.recordings.values()].map((lines) => lines.join('\n'));
  const run = recordedRun(texts);
  const elected = run.events.find(({ mark, node }) => mark === 'leader' && node !== first);
  const isVote = ({ to, message }: SentMessage): boolean =>
    message?.type === 'requestVoteReply' && to === elected?.node && message.term === elected.term;
  const votes = run.messages.filter(isVote);
  const lost = [...texts, ...change(run, 'lost', votes)];
  const without = recordedRun(lost, run);
  expect(without.messages.filter(isVote).map(({ isLost }) => isLost)).toEqual([true, true]);
  const leads = ({ mark, term }: RunEvent): boolean => mark === 'leader' && term === elected?.term;
  expect([run, without].map(({ events }) => events.some(leads))).toEqual([true, false]);

  const one = await incidentOf([...lost, ...change(run, 'arrives', votes.slice(1))], 0, Infinity);
  expect((await rerun(one)).events.some(leads)).toBe(true);
});

it('a changed history breaks no rule, also if nodes restart later', () => {
  for (let seed = 1; seed <= 25; seed += 1) {
    const cluster = scriptedRun({ seed, withTimes: true, traced: false });
    const leader = cluster.leader();
    cluster.advance(300);
    for (const id of ['a', 'b', 'c']) {
      cluster.propose(cluster.leader());
      cluster.member(id).crash();
      cluster.advance(900);
      cluster.member(id).start();
      cluster.advance(300);
    }
    const texts = [...cluster.recordings.values()].map((lines) => lines.join('\n'));
    const run = recordedRun(texts);
    const votes = run.messages.filter(
      ({ to, message }) => to === leader && message?.type === 'requestVoteReply',
    );
    const changed = recordedRun([...texts, ...change(run, 'lost', votes.slice(0, 2))], run);
    expect(changed.violations, `seed ${seed}`).toEqual([]);
  }
});

it('a node id can not add code to a copied test', async () => {
  const run = recordedRun(recordings(1));
  const text = testOfIncident({ ...run, nodes: ['a\nalert(1)//'] }, 'title', 'x');
  expect(text).toContain('// a alert(1)//');
});
