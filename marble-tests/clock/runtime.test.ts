/** The clock with real sockets (failures I1). */
import type { AddressInfo, Socket } from 'node:net';
import { connect, createServer } from 'node:net';
import { Subject } from 'rxjs';
import { expect, it } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { turnScheduler } from '../../adapters/clock/turn-scheduler.js';
import type { ClockAction } from '../../lib/action.js';

const follower: ClockAction = { type: 'setElectionTimeout', role: 'follower' };

it('a blocked event loop causes no election while heartbeats wait in the socket (I1)', async () => {
  const { near, far, close } = await sockets();
  const action$ = new Subject<ClockAction>();
  const order: string[] = [];
  const lateness: number[] = [];
  const subscription = clock({
    electionTimeoutMs: { minimum: 50, jitter: 1 },
    heartbeatMs: 10,
    onLateness: (ms) => void lateness.push(ms),
  })(action$).subscribe(({ type }) => order.push(type));
  const heartbeat = new Promise<void>((done) => {
    near.on('data', () => {
      order.push('heartbeat');
      // Like a core that batches its inputs: it handles them in the next turn.
      turnScheduler.schedule(() => {
        action$.next(follower);
        done();
      });
    });
  });
  action$.next(follower);
  await new Promise<void>((done) => {
    setImmediate(() => {
      far.write('x');
      const end = performance.now() + 120;
      while (performance.now() < end);
      done();
    });
  });
  await heartbeat;
  subscription.unsubscribe();
  close();
  expect(order).toEqual(['heartbeat']);
  expect(lateness[0]).toBeGreaterThan(20);
});

/** Two ends of a connection. */
async function sockets(): Promise<{ near: Socket; far: Socket; close: () => void }> {
  const server = createServer();
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  const accepted = new Promise<Socket>((done) => server.once('connection', done));
  const near = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const far = await accepted;
  const close = (): void => {
    near.destroy();
    far.destroy();
    server.close();
  };
  return { near, far, close };
}
