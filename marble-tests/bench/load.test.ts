import { describe, expect, it } from 'vitest';
import { summarize } from '../../bench/cluster/load.js';
import { eventually, freeAddresses } from '../../bench/cluster/node-process.js';

describe('a load', () => {
  it('is summarized by throughput, median and 99th percentile', () => {
    const latencies = Array.from({ length: 101 }, (_, at) => at);
    expect(summarize(latencies, 2000)).toEqual({
      perSecond: 50.5,
      p50Ms: 50,
      p99Ms: 99,
      longestMs: 100,
    });
  });

  it('without answers is an error', () => {
    expect(() => summarize([], 2000)).toThrow(RangeError);
  });
});

describe('helpers to start processes', () => {
  it('freeAddresses returns different addresses', async () => {
    const addresses = await freeAddresses(3);
    expect(new Set(addresses).size).toBe(3);
    for (const address of addresses) expect(address).toMatch(/^127\.0\.0\.1:\d+$/);
  });

  it('eventually retries after errors and null', async () => {
    const answers = [Promise.reject(new Error('not yet')), null, 'here'];
    expect(await eventually(async () => answers.shift() ?? null)).toBe('here');
  });

  it('eventually rejects after the timeout', async () => {
    await expect(eventually(async () => null, 30)).rejects.toThrow('no answer within 30 ms');
  });
});
