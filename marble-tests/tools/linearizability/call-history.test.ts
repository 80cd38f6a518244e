/** Calls of an asynchronous service: which outcome each has in the history. */
import { firstValueFrom, timer, VirtualTimeScheduler } from 'rxjs';
import { describe, expect, it } from 'vitest';
import {
  CallHistory,
  NotDone,
} from '../../../adapters/tools/testing/linearizability/call-history.js';
import { overSlowNetwork } from './slow-network.js';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';

const put = { client: 'a', op: 'put', key: 'x', value: '1' } as const;
const get = { client: 'b', op: 'get', key: 'x' } as const;

describe('a call', () => {
  it('has its times, and its outcome by its answer or error', async () => {
    let now = 0;
    const history = new CallHistory(() => (now += 1));
    expect(await history.call(put, async () => undefined)).toBeUndefined();
    expect(await history.call(get, async () => '1')).toBe('1');
    await history.call({ ...put, op: 'cas', expected: '2' }, async () => false);
    await history.call(put, () => Promise.reject(new NotDone()));
    expect(await history.call(put, () => Promise.reject(new Error('lost')))).toBeNull();
    expect(history.operations).toEqual([
      { ...put, call: 1, return: 2, outcome: 'ok' },
      { ...get, call: 3, return: 4, outcome: 'ok', result: '1' },
      { ...put, op: 'cas', expected: '2', call: 5, return: 6, outcome: 'fail' },
      { ...put, call: 7, return: 8, outcome: 'fail' },
      { ...put, call: 9, return: null, outcome: 'unknown' },
    ]);
    history.check();
    await history.call(get, async () => '3');
    expect(() => history.check()).toThrow('client b: get = ok "3"');
  });
});

describe('a slow network', () => {
  it('delays each call and its answer, and loses some of both', async () => {
    const time = new VirtualTimeScheduler();
    let done = 0;
    const service = { add: async (by: number) => (done += by) };
    const options = { random: Random.of(1), maximumMs: 10, loss: 0.3, scheduler: time };
    const { add } = overSlowNetwork(service, options);
    const calls = Promise.allSettled(Array.from({ length: 200 }, () => add(1)));
    // Each answer begins its way when the promise of the service has settled.
    for (let turn = 0; turn < 5; turn += 1) {
      time.flush();
      await firstValueFrom(timer(0));
    }
    const answers = (await calls).filter(({ status }) => status === 'fulfilled').length;
    expect(done).toBeGreaterThan(120);
    expect(done).toBeLessThan(160);
    expect(answers).toBeLessThan(done);
    expect(answers).toBeGreaterThan(70);
  });
});
