/** Runs `node.ts` as a process, checks its answers, and samples its memory. */
import { fileURLToPath } from 'node:url';
import type { AppOptions } from '../../adapters/data/app/node.js';
import { cpuMsOf, memoryMBOf, writtenMBOf } from '../cluster/node-process.js';
import type { RunningProcess } from '../line-process.js';
import { lineProcess } from '../line-process.js';

const program = fileURLToPath(new URL('node.js', import.meta.url));

export type CommentsOptions = AppOptions & { readonly hasIndexes?: boolean };

export class CommentsNode {
  private highestMB = 0;
  private readonly process: RunningProcess;
  private readonly sampling = setInterval(() => this.peakMB(), 100);

  constructor(options: CommentsOptions, flags: readonly string[] = []) {
    this.process = lineProcess(process.execPath, [...flags, program, JSON.stringify(options)]);
  }

  /** The highest `RssAnon` so far. */
  peakMB(): number {
    this.highestMB = Math.max(this.highestMB, memoryMBOf(this.process.pid, 'RssAnon') || 0);
    return this.highestMB;
  }

  /** Adds records to the `first` that the app has, until it has `end`. */
  async write(first: number, end: number, textBytes: number): Promise<void> {
    const [found] = await this.process.ask(`${first} ${end} ${textBytes}`);
    const expected = Math.ceil(end / 1000);
    if (found !== expected) throw new Error(`an index has ${found} records, not ${expected}`);
  }

  /** Reads an index of this node linearizably. */
  check(records: number): Promise<void> {
    return this.write(records, records, 0);
  }

  /** The cost of the whole run, with the last commit of the file. */
  async stopAndMeasure(): Promise<{ cpuMs: number; writtenMB: number }> {
    await this.process.ask('stop');
    return { cpuMs: cpuMsOf(this.process.pid), writtenMB: writtenMBOf(this.process.pid) };
  }

  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    clearInterval(this.sampling);
    await this.process.kill(signal);
  }
}

export async function elapsedMs(work: () => Promise<unknown>): Promise<number> {
  const begin = performance.now();
  await work();
  return performance.now() - begin;
}
