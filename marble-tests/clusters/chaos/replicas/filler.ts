/**
 * Sends so many commands that replicas may remove request ids after ten minutes, and repeats some.
 * A repeated command must get its first answer if its id is kept, and be applied again otherwise.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../../adapters/tools/testing/simulation/faults.js';
import type { Sample } from './requests.js';
import { request } from './requests.js';
import type { SharedContext } from './client.js';
import { mayBeRemoved, limits } from './request-id-limits.mjs';

const fillMs = 20_000;
const maxSamples = 1000;
const samplesOfFill = 50;

/** With 80 MiB of results, the nodes would refuse new request ids for ten minutes. */
const maxHeavyBytes = 48 << 20;

/** The number of commands that are repeated at once. */
const repeats = 5;

/** The distance from the limits at which it is interesting to repeat a command. */
const nearLimit = { commands: 1000, bytes: 2 << 20 };

export class Filler {
  private isStopped = false;
  private fills = 0;
  private heavyBytes = 0;
  private samples: readonly Sample[] = [];
  private readonly counts = { filled: 0, kept: 0, removed: 0 };

  constructor(
    private readonly random: Random,
    private readonly shared: SharedContext,
    /** Whether results may be large. Frequent snapshots would take too long then. */
    private readonly isLarge: boolean,
  ) {}

  async run(): Promise<void> {
    await Promise.all([this.fill(), this.repeatSamples()]);
  }

  stop(): void {
    this.isStopped = true;
  }

  /** The counts, as text. */
  get summary(): string {
    const { filled, kept, removed } = this.counts;
    const { bytes } = this.shared.states.lowerBounds.newest;
    const again = `${kept} had a kept id, ${removed} a removed one`;
    return `${filled} fills of ${Math.round(bytes / 1e6)} MB; of the repeated commands, ${again}`;
  }

  private async fill(): Promise<void> {
    while (!this.isStopped) {
      const { states } = this.shared;
      const { lowerBounds } = states;
      const { version, bytes } = lowerBounds.newest;
      const isFull = version > limits.commands || bytes > limits.bytes;
      const count = isFull ? this.random.between(200, 3000) : limits.commands / 2;
      const heavy = this.random.between(3000, 9000);
      const fits = this.heavyBytes + count * heavy <= maxHeavyBytes;
      const isHeavy = this.isLarge && fits && this.random.chance(0.5);
      const size = isHeavy ? heavy : this.random.below(50);
      if (isHeavy) this.heavyBytes += count * size;
      this.fills += 1;
      const body = { name: `f${this.fills}`, count, size, every: Math.ceil(count / samplesOfFill) };
      const answer = await request(this.address, 'fill', body, fillMs);
      const samples = answer.outcome === 'done' ? (answer.samples ?? []) : [];
      for (const sample of samples) states.onWrite(sample, sample.command.id, lowerBounds);
      this.counts.filled += samples.length * body.every;
      this.samples = [...samples, ...this.samples].slice(0, maxSamples);
      await sleep(this.random.between(200, isFull ? 4000 : 400));
    }
  }

  private async repeatSamples(): Promise<void> {
    while (!this.isStopped) {
      const chosen = Array.from({ length: repeats }, () => this.choose());
      await Promise.all([...new Set(chosen)].map(async (sample) => this.repeat(sample)));
      await sleep(this.random.between(20, 200));
    }
  }

  /** Prefers, in half of all cases, a command whose id is removed about now. */
  private choose(): Sample | undefined {
    const { newest } = this.shared.states.lowerBounds;
    const isNear = ({ version, bytes }: Sample): boolean =>
      Math.abs(newest.version - version - limits.commands) < nearLimit.commands ||
      Math.abs(newest.bytes - bytes - limits.bytes) < nearLimit.bytes;
    const near = this.random.chance(0.5) ? this.samples.filter(isNear) : [];
    return this.random.pick(near.length > 0 ? near : this.samples);
  }

  private async repeat(sample: Sample | undefined): Promise<void> {
    if (sample === undefined) return;
    const { states, reportViolation: fault } = this.shared;
    const { command } = sample;
    const { id, size } = command;
    const answer = await request(this.address, 'dispatch', { command, requestId: id });
    if (answer.outcome === 'failed') fault(`${id} failed: ${answer.text}`);
    if (answer.outcome !== 'done') return;
    states.addVersion(answer, id);
    const { version, digest, bytes } = answer;
    if (version === sample.version) {
      this.counts.kept += 1;
      return;
    }
    this.counts.removed += 1;
    const before = { version: version - 1, bytes: bytes - size };
    if (!mayBeRemoved(sample, before)) {
      fault(`${id} was applied as version ${sample.version}, and again as ${version}`);
    }
    const again = { command, version, digest, bytes };
    this.samples = this.samples.map((each) => (each === sample ? again : each));
  }

  private get address(): string {
    return this.random.pick(this.shared.nodes()) ?? '';
  }
}
