/** Runs a workload again and again, and fails one read in each run. */
import { expect, onTestFinished, vi } from 'vitest';
import { FileStore } from '../../../../adapters/data/store/disk/file-store.js';
import { Pages } from '../../../../adapters/data/store/disk/pages.js';
import { randomOf } from '../../../../adapters/tools/testing/storage-model.js';
import { seed } from '../../../search.js';

/** They only pass reads on. */
const plumbing = /store\/(disk|engine|overlay|records)|data\/(reader|selection|database|app-state)/;

/** Failing a read of a new file ends the node. */
const ofNewFile = ['restore', 'unseen'];

/** The innermost places in the product that have led to the current read. */
function callers(): string | null {
  const before = Object.getOwnPropertyDescriptors(Error);
  Error.stackTraceLimit = 24;
  Error.prepareStackTrace = (_, frames) => frames;
  const frames = new Error().stack as unknown as NodeJS.CallSite[];
  Object.defineProperties(Error, before);
  if (frames.some((frame) => ofNewFile.includes(frame.getFunctionName() ?? ''))) return null;
  return frames
    .map((frame) => `${frame.getFileName()?.split('/adapters/')[1]} ${frame.getFunctionName()}`)
    .filter((place) => !place.startsWith('undefined') && !plumbing.test(place))
    .slice(0, 3)
    .join(' < ');
}

/**
 * For each place that reads, fails its n-th read, with n from the seed. Returns the places. `wait`
 * lets a rebuild take some of the workload's time.
 */
export async function failEachReader(
  workload: () => Promise<void>,
  wait: (ms: number) => Promise<unknown>,
): Promise<string[]> {
  const random = randomOf(seed);
  const read = Reflect.get(Pages.prototype, 'read');
  const restore = Reflect.get(FileStore.prototype, 'restore');
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  const counts = new Map<string, number>();
  const failed: string[] = [];
  let fails = (): boolean => {
    const place = callers();
    if (place !== null) counts.set(place, (counts.get(place) ?? 0) + 1);
    return false;
  };
  Pages.prototype.read = function (link, isKept) {
    return read.call(this, fails() ? { ...link, id: -1 } : link, isKept);
  };
  FileStore.prototype.restore = async function (pieces, check) {
    const replace = await restore.call(this, pieces, check);
    if (random() < 0.7) await wait(Math.floor(random() * 1000));
    return replace;
  };
  onTestFinished(() => {
    FileStore.prototype.restore = restore;
    Pages.prototype.read = read;
    warn.mockRestore();
  });
  await workload();
  for (const [place, count] of counts) {
    const nth = 1 + Math.floor(random() * count);
    let left = nth;
    fails = () => left > 0 && callers() === place && (left -= 1) === 0;
    const error = await workload().catch((cause: unknown) => cause);
    expect.soft(error, `RXRAFT_SEED=${seed}, read ${nth} of ${place}`).toBeUndefined();
    if (left === 0) failed.push(place);
  }
  return failed;
}
