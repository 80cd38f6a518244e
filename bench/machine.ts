/** Describes the machine of a measurement. */
import { readFileSync } from 'node:fs';
import { availableParallelism, cpus, totalmem } from 'node:os';

export interface MachineInfo {
  readonly cpu: string;
  readonly cores: number;
  readonly memoryGiB: number;
  readonly platform: string;
  readonly node: string;
}

export function machineInfo(): MachineInfo {
  return {
    cpu: cpus()[0]?.model.trim() ?? 'unknown',
    cores: availableParallelism(),
    memoryGiB: Math.round(totalmem() / 2 ** 30),
    platform: `${process.platform} ${process.arch}`,
    node: process.versions.node,
  };
}

export function describeMachine({ cpu, cores, memoryGiB, platform, node }: MachineInfo): string {
  return `${cpu}, ${cores} cores, ${memoryGiB} GiB, ${platform}, Node ${node}`;
}

/**
 * Returns a function that gives the steal time since this call, in percent: the time in which a
 * virtual machine waited for its host. NaN where the system does not report it.
 */
export function watchStealTime(readStat = () => readFileSync('/proc/stat', 'utf8')): () => number {
  const read = (): { steal: number; total: number } => {
    try {
      // user, nice, system, idle, iowait, irq, softirq, steal
      const ticks = readStat().split(/\s+/).slice(1, 9).map(Number);
      return { steal: ticks[7] ?? NaN, total: ticks.reduce((sum, each) => sum + each, 0) };
    } catch {
      return { steal: NaN, total: NaN };
    }
  };
  const begin = read();
  return () => {
    const { steal, total } = read();
    return (100 * (steal - begin.steal)) / (total - begin.total);
  };
}
