/** A page whose next connection has another user, as after a login in another tab. */
import type { SchedulerLike } from 'rxjs';
import { asyncScheduler } from 'rxjs';
import { apiOf } from '../../../adapters/data/app/client/api.js';
import { Client } from '../../../adapters/data/app/client/client.js';
import type { App } from '../../../adapters/data/app/index.js';
import type { Sessions } from '../../../adapters/data/app/live/sessions.js';
import { callerOf } from '../../../adapters/data/app/model/users.js';
import type { ClientFrame } from '../../../adapters/data/app/wire/frames.js';

/** `logIn` ends the connection. The client reconnects after at least 50 ms. */
export function pageWithLogin<A extends App>(
  cluster: object,
  app: A,
  first: unknown,
  scheduler: SchedulerLike = asyncScheduler,
) {
  const nodes = Reflect.get(cluster, 'sessions') as Map<string, Sessions>;
  const later = (work: () => void): void => void scheduler.schedule(work);
  let user = first;
  let drop = (): void => undefined;
  const client = new Client({
    dial: (_, events) => {
      const opened = nodes.get('a')?.open(callerOf(app, user, false), {
        isBusy: false,
        send: (frames) => later(() => frames.forEach((text) => events.onText(text))),
        close: (code, reason) => later(() => events.onClose(code, reason)),
      });
      drop = () => events.onClose(1006, '');
      later(() => events.onOpen());
      return {
        send: (text) => later(() => opened?.session.receive(JSON.parse(text) as ClientFrame)),
        close: () => opened?.close(),
      };
    },
    scheduler,
    now: () => scheduler.now(),
    random: () => 1,
    timeoutMs: 30_000,
  });
  const logIn = (next: unknown): void => {
    user = next;
    drop();
  };
  return { ...apiOf<A, true>(client), logIn, close: () => client.close() };
}
