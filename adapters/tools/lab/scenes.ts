/** The course: nine runs, each with a sentence to begin with and one thing to try. */
import type { LabOptions, LabSteps } from './lab.js';
import {
  add,
  cut,
  heal,
  kill,
  planOf,
  remove,
  slowDisk,
  snapshot,
  start,
  timeOut,
  write,
} from './lab.js';
import type { Plan } from './run/plan.js';

export interface Scene {
  readonly title: string;
  readonly summary: string;
  readonly text: string;
  readonly task: string;
  readonly plan: Plan;
  /** The moment to show first. */
  readonly at: number;
}

const scene = (words: Omit<Scene, 'plan'>, options: LabOptions, steps: LabSteps = {}): Scene => ({
  ...words,
  plan: planOf(options, steps),
});

export const scenes: readonly Scene[] = [
  scene(
    {
      title: 'An election',
      summary: 'A majority of the nodes elects one leader.',
      text:
        'With Raft, five computers (nodes) keep equal copies of a value, x. One leads, and puts ' +
        'the writes in order; the others follow. When the ring around a node runs out, it ' +
        'starts an election. Each election has a number, the term. Each node votes once in a ' +
        'term, so only one can get a majority: 3 of 5 votes.',
      task: 'Press Play. Click the leader to kill it, and press Play again to see who is next.',
      at: 0,
    },
    { seed: 62, nodes: 5, until: 700 },
  ),
  scene(
    {
      title: 'A write',
      summary: 'A write counts when a majority has it on disk.',
      text:
        'The leader sends a new value to all. Waiting for all five would let one crash stop ' +
        'everything, so three disks are enough: the value is committed. Any two groups of three ' +
        'share a node, so every election includes a node with the value. That node refuses to ' +
        'vote for one that lacks the value.',
      task: 'Kill two followers, and press Play. Then kill a third one, write, and press Play.',
      at: 300,
    },
    { seed: 62, nodes: 5, until: 800 },
    { 400: write('n2', 'x', 1) },
  ),
  scene(
    {
      title: 'The leader dies',
      summary: 'A cluster survives the loss of its leader.',
      text:
        'The others notice by the silence, and elect one of themselves. What was committed is ' +
        'still there. The old leader comes back as a follower, and gets what it has missed.',
      task:
        'Drag “kill n2” to about 460 ms, and press Play. The client gets no answer, but the ' +
        'next leader commits x = 2.',
      at: 520,
    },
    { seed: 62, nodes: 5, until: 1300 },
    {
      350: write('n2', 'x', 1),
      450: write('n2', 'x', 2),
      500: kill('n2'),
      850: write('n1', 'x', 3),
      1000: start('n2'),
    },
  ),
  scene(
    {
      title: 'A leader on the wrong side of a cut',
      summary: 'Only the side with a majority can go on.',
      text:
        'n2 and n4 are cut off. Neither side can tell whether the other has crashed, so each ' +
        'has a leader for a while. But only three nodes are a majority of five, so only their ' +
        'side can commit. If two were enough, both sides could write, and x would have two ' +
        'values.',
      task: 'Switch off “A majority must agree”, and see what becomes of x = 7.',
      at: 760,
    },
    { seed: 62, nodes: 5, until: 1400 },
    {
      350: write('n2', 'x', 1),
      450: cut('n1 n3 n5 | n2 n4'),
      550: write('n2', 'x', 7),
      880: write('n1', 'x', 8),
      1050: heal(),
    },
  ),
  scene(
    {
      title: 'An old entry on a majority of disks',
      summary: 'Advanced: an unfinished write of an earlier term is not safe yet.',
      text:
        'Four disks have x = 1, but it was not committed in term 1. The log of n5 ends with a ' +
        'newer term, so n5 can still win, and replace it. Therefore a leader commits old writes ' +
        'only with an entry of its own term (Figure 8 of the Raft paper).',
      task:
        'Switch off “Count only entries of your own term”. Now n1 commits x = 1, and n5 ' +
        'commits another entry in its place.',
      at: 612,
    },
    { seed: 3, nodes: 5, until: 1400 },
    {
      100: timeOut('n1'),
      250: cut('n1 n2 | n3 n4 n5'),
      260: write('n1', 'x', 1),
      300: kill('n1'),
      340: [heal(), start('n1')],
      400: timeOut('n5'),
      472: cut('n5 | n1 n2 n3 n4'),
      618: [heal(), cut('n1 n2 | n3 n4 n5')],
    },
  ),
  scene(
    {
      title: 'Two candidates',
      summary: 'An election can end without a winner.',
      text:
        'Two nodes ask for votes at the same moment, and each gets two of four. That is no ' +
        'majority, so there is no leader. All wait for a random time, and the first to wake ' +
        'up tries again.',
      task: 'Press “Other delays” a few times: does one of them win at once?',
      at: 330,
    },
    { seed: 5, nodes: 4, until: 1000 },
    { 120: [timeOut('n1'), timeOut('n3')] },
  ),
  scene(
    {
      title: 'A slow disk',
      summary: 'A slow minority delays no write.',
      text:
        'A node answers only when the data is on its disk. The disk of n1 takes 200 ms for a ' +
        'write. The other four are a majority without it, so clients notice nothing.',
      task: 'Slow the disks of n3 and n4, too, and look at how long the client of x = 2 waits.',
      at: 430,
    },
    { seed: 62, nodes: 5, until: 1000 },
    { 300: slowDisk('n1', 200), 400: write('n2', 'x', 1), 600: write('n2', 'x', 2) },
  ),
  scene(
    {
      title: 'A new member',
      summary: 'Members change while the cluster runs.',
      text:
        'A new node first gets the log, and has no vote. Then the majority of the old members ' +
        'and that of the new ones must both agree, until the change is committed. So there ' +
        'are never two majorities that know nothing of each other.',
      task: 'The change is under way. Kill the leader, and press Play: the next one completes it.',
      at: 510,
    },
    { seed: 5, nodes: 3, until: 1200 },
    { 300: write('n2', 'x', 1), 400: add('n4'), 900: remove('n1') },
  ),
  scene(
    {
      title: 'A snapshot',
      summary: 'A snapshot replaces the beginning of a log.',
      text:
        'Logs can’t grow without end. A snapshot stores the value of x, in place of all ' +
        'entries before. n3 was away for too long: the entries that it needs are deleted, so ' +
        'it gets the snapshot.',
      task: 'Drag “start n3” to before the snapshot, and see what it gets instead.',
      at: 800,
    },
    { seed: 4, nodes: 3, until: 1200 },
    {
      300: kill('n3'),
      350: write('n2', 'x', 1),
      450: write('n2', 'x', 2),
      550: write('n2', 'x', 3),
      700: snapshot('n2'),
      800: start('n3'),
    },
  ),
];
