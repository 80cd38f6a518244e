import { leaderWasLost } from '../../../adapters/data/app/leader/background/timer-queue.js';
import type { Cluster } from './cluster.js';

/** Whether `onError` may get this text for a sound task: it pauses after five lost attempts. */
export function isPauseOfTask(text: string, { members }: Cluster): boolean {
  const attempts = Number(/^task .*\(attempt (\d+) of/.exec(text)?.[1]);
  const hasLostFiveLeaders = members.some(({ status }) => (status?.term ?? 0) > 5);
  return text.endsWith(leaderWasLost) && attempts >= 5 && hasLostFiveLeaders;
}
