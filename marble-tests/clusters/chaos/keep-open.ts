/**
 * Keeps a connection of a watcher open for a random time, with pauses in which it does not read.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';

export interface PausableConnection {
  /** Resolves when the connection has ended. */
  readonly closed: Promise<void>;
  /** Stops or resumes reading. Resume before `end`: a paused socket does not close. */
  readonly pause: (isPaused: boolean) => void;
  readonly close: () => void;
}

/** The behaviour of a watcher, in milliseconds. */
export interface ReadingPattern {
  /** It disconnects after so long. */
  readonly disconnectAfterMs: readonly [least: number, most: number];
  /** The length of its pauses, and of the time between them. Null: it always reads. */
  readonly pauseMs: readonly [least: number, most: number] | null;
}

export interface KeepOpenOptions extends ReadingPattern {
  readonly random: Random;
  /** It no longer pauses or disconnects by itself. */
  readonly staysConnected: () => boolean;
  /** It must disconnect in any case. */
  readonly mustDisconnect: () => boolean;
}

/** The interval for checking these conditions. */
const lookMs = 250;

/** Resolves when the connection has ended. */
export async function keepOpen(
  connection: PausableConnection,
  options: KeepOpenOptions,
): Promise<void> {
  const { random, disconnectAfterMs, staysConnected, mustDisconnect } = options;
  const state = { hasEnded: false };
  void connection.closed.then(() => (state.hasEnded = true));
  const end = performance.now() + random.between(...disconnectAfterMs);
  const stopPausing = pauseRepeatedly(connection, options, () => state.hasEnded);
  const disconnects = (): boolean =>
    mustDisconnect() || (!staysConnected() && performance.now() > end);
  while (!state.hasEnded && !disconnects()) await sleep(lookMs);
  await stopPausing();
  connection.close();
  await connection.closed;
}

/** Pauses and resumes reading until the returned function is called. */
function pauseRepeatedly(
  connection: PausableConnection,
  { pauseMs, random, staysConnected }: KeepOpenOptions,
  isClosed: () => boolean,
): () => Promise<void> {
  if (pauseMs === null) return async () => undefined;
  let isOver = false;
  const continues = (): boolean => !isOver && !staysConnected() && !isClosed();
  const wait = async (ms: number): Promise<void> => {
    const end = performance.now() + ms;
    while (continues() && performance.now() < end) await sleep(20);
  };
  const work = async (): Promise<void> => {
    while (continues()) {
      await wait(random.between(...pauseMs));
      if (continues()) connection.pause(true);
      await wait(random.between(...pauseMs));
      connection.pause(false);
    }
  };
  const working = work();
  return async () => {
    isOver = true;
    await working;
  };
}
