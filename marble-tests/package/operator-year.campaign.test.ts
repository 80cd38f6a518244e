/**
 * The node of the operator's tutorial, with its default settings, on three processes and a relay.
 * One process is down for most of 200,000 commands. The test prints the heap and the size of the
 * folders. The log is deleted in files of 32 MiB: `RXRAFT_COMMANDS=1800000` fills the first one.
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { relay } from '../../adapters/node/relay/relay.js';
import { cleanUp, startProcess, temporaryFolder } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { Snippets } from '../snippets.js';

const tutorial = new Snippets('docs/guides/operator-tutorial.md', 'operator-year');
const cwd = temporaryFolder();
const commands = Number(process.env['RXRAFT_COMMANDS'] ?? 200_000);
const MB = 1e6;

afterAll(async () => {
  tutorial.remove();
  await cleanUp();
});

/** Replaces `main.ts`. A leader keeps 64 commands in flight, up to the sum that stdin gives. */
const driver = `
  import { createInterface } from 'node:readline';
  import { Subject } from 'rxjs';
  import { openAdapters } from './adapters.js';
  import { counter } from './counter.js';

  const { store, network, clock } = await openAdapters('counter', process.argv[2]);
  const add$ = new Subject();
  let [role, sum, sent, target, heap, jump] = ['follower', 0, 0, 0, 0, 0];
  const fill = () => {
    const end = role === 'leader' ? Math.min(target, sum + 64) : 0;
    for (sent = Math.max(sent, sum); sent < end; sent += 1) add$.next(1);
  };
  counter(process.argv[2], add$, { ...store, network, clock }).subscribe((value) => {
    if (typeof value === 'number') [jump, sum] = [Math.max(jump, value - sum), value];
    else if (/^[a-z]/.test(value)) [role, sent] = [value, 0];
    setImmediate(fill);
  });
  createInterface(process.stdin).on('line', (line) => ((target = Number(line)), fill()));
  setInterval(() => (gc(), (heap = process.memoryUsage().heapUsed)), 2000);
  setInterval(() => console.log(JSON.stringify({ sum, heap, jump })), 100);
`;

class Process {
  report = { sum: 0, heap: 0, jump: 0 };
  /** The most that it had, since the last `takePeaks`. */
  private peaks = { heap: 0, folder: 0 };
  readonly child;

  constructor(
    program: string,
    readonly id: string,
  ) {
    this.child = startProcess([id], { program, folder: cwd, nodeFlags: ['--expose-gc'] });
    this.child.stderr.pipe(process.stderr);
    onTestFinished(() => void this.child.kill('SIGKILL'));
    createInterface(this.child.stdout).on('line', (line) => {
      this.report = JSON.parse(line) as typeof this.report;
      const folder = this.files().reduce(
        (sum, path) => sum + 512 * (statSync(path, { throwIfNoEntry: false })?.blocks ?? 0),
        0,
      );
      this.peaks = {
        heap: Math.max(this.peaks.heap, this.report.heap),
        folder: Math.max(this.peaks.folder, folder),
      };
    });
  }

  files(): string[] {
    const folder = join(cwd, 'data/counter', this.id);
    return readdirSync(folder).map((name) => join(folder, name));
  }

  takePeaks(): typeof this.peaks {
    const { peaks } = this;
    this.peaks = { heap: 0, folder: 0 };
    return peaks;
  }
}

it(
  'a process returns through a snapshot, and heap and folder stay bounded',
  { timeout: 3_600_000 },
  async () => {
    const [address = ''] = await freeAddresses(1);
    const relaying = relay({ listen: address }).subscribe();
    onTestFinished(() => relaying.unsubscribe());
    for (const name of ['counter', 'adapters']) {
      const text = tutorial.programs.find((each) => each.startsWith(`// ${name}.ts`)) ?? '';
      tutorial.compile(text.replace('127.0.0.1:8081', address), name);
    }
    const program = tutorial.write(driver, 'driver', 'js');
    const [a, b, first] = ['a', 'b', 'c'].map((id) => new Process(program, id)) as [
      Process,
      Process,
      Process,
    ];
    const addUpTo = async (sum: number, nodes: Process[]) => {
      for (const { child } of nodes) child.stdin.write(`${sum}\n`);
      const isEqual = () =>
        nodes.every(({ report }) => report.sum >= sum && report.sum === a.report.sum);
      await expect.poll(isEqual, { timeout: 600_000, interval: 200 }).toBe(true);
      const peaks = [a.takePeaks(), b.takePeaks()];
      const [heap, folder] = [
        Math.max(...peaks.map((each) => each.heap)),
        Math.max(...peaks.map((each) => each.folder)),
      ];
      console.log(
        `${a.report.sum} commands: heap ${(heap / MB).toFixed(1)} MB, folder ${(folder / MB).toFixed(1)} MB`,
      );
      return { heap, folder };
    };

    await addUpTo(5000, [a, b, first]);
    first.child.kill('SIGKILL');
    const early = await addUpTo(140_000, [a, b]);
    const later = [await addUpTo(200_000, [a, b])];
    const c = new Process(program, 'c');
    await addUpTo(200_000, [a, b, c]);
    // One `apply` has at most 4,096 entries, and each entry has one command.
    expect(c.report.jump, 'the step of a snapshot').toBeGreaterThan(100_000);

    for (let sum = 400_000; sum <= commands; sum += 200_000)
      later.push(await addUpTo(sum, [a, b, c]));
    expect(Math.max(...later.map(({ heap }) => heap))).toBeLessThan(40 * MB);
    // The leader also keeps what is in flight to the killed process, up to its limits.
    expect(early.heap).toBeLessThan(100 * MB);
    expect(Math.max(...later.map(({ folder }) => folder))).toBeLessThan(40 * MB);
  },
);
