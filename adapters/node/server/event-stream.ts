/** Sends server-sent events (HTML standard, §9.2), as fast as the client reads them. */
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { setImmediate } from 'node:timers/promises';

export interface ServerEvent {
  /** A client that reconnects sends it as `Last-Event-ID`. Null: the previous one stays. */
  readonly id: number | null;
  /** Replaces `id` for a reconnect. It follows in a block without data, which is no event. */
  readonly resumeId?: string;
  readonly data: object;
}

export interface EventStream {
  /** Starts when the first event is taken. */
  readonly events: AsyncIterable<ServerEvent>;
  /** Ends the events. */
  readonly controller: AbortController;
}

interface StreamLimits {
  /** Counts the bytes of an event until `release`. False: there is no room. */
  readonly reserve: (bytes: number) => boolean;
  readonly release: () => void;
  readonly unreadMs: number;
}

export const streamHeaders = {
  'content-type': 'text/event-stream',
  // Otherwise nginx holds the events back.
  'x-accel-buffering': 'no',
  connection: 'close',
};

/** Disconnects a client at a limit: it can continue after its last event. Never rejects. */
export async function sendEvents(
  response: ServerResponse,
  { events, controller }: EventStream,
  { reserve, release, unreadMs }: StreamLimits,
): Promise<void> {
  const { signal } = controller;
  const abort = (): void => controller.abort();
  response.once('close', abort);
  response.write('retry: 1000\n\n');
  try {
    for await (const { id, resumeId, data } of events) {
      const event = `${id === null ? '' : `id: ${id}\n`}data: ${JSON.stringify(data)}\n\n`;
      const text = resumeId === undefined ? event : `${event}id: ${resumeId}\n\n`;
      if (!reserve(Buffer.byteLength(text))) break;
      if (!response.write(text)) {
        const unreadTimer = setTimeout(abort, unreadMs);
        await once(response, 'drain', { signal }).finally(() => clearTimeout(unreadTimer));
        // A fast client drains within the turn, and would keep the event loop to itself.
        await setImmediate();
      }
      release();
    }
    response.end();
  } catch {
    response.destroy();
  }
}
