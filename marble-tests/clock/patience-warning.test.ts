/** Who says that a node has become patient. */
import { of, VirtualTimeScheduler } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import type { MockInstance } from 'vitest';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { lineOf } from '../../adapters/tools/cli/serve/node-process.js';
import { clock } from '../../adapters/clock/clock.js';
import { patienceAdvice, warnOfPatience } from '../../adapters/clock/patience-warning.js';
import type { ClockAction } from '../../lib/action.js';

const calm: ClockAction = { type: 'setElectionTimeout', role: 'follower' };
const patient$ = of(calm, { ...calm, patience: 2 }, calm, { ...calm, patience: 4 });

let warn: MockInstance<typeof console.warn>;
beforeEach(() => void (warn = vi.spyOn(console, 'warn').mockReturnValue()));
afterEach(() => warn.mockRestore());

it('a clock warns once, and names the option', () => {
  of(calm, calm).pipe(clock()).subscribe();
  expect(warn).not.toHaveBeenCalled();
  patient$.pipe(clock()).subscribe();
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/^rxraft: .*raise electionTimeoutMs$/)]]);
});

it('a clock is quiet in virtual time', () => {
  new TestScheduler(() => undefined).run(() => patient$.pipe(clock()).subscribe());
  patient$.pipe(clock({ scheduler: new VirtualTimeScheduler() })).subscribe();
  expect(warn).not.toHaveBeenCalled();
});

it('a clock is quiet behind the warning of a node, even if that throws', () => {
  const onWarning = vi.fn(() => {
    throw new Error('no log');
  });
  const complete = vi.fn();
  patient$.pipe(warnOfPatience(onWarning), clock()).subscribe({ complete });
  expect([onWarning, complete, warn].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 0]);
});

it('rxraft node names the flag', () => {
  expect(lineOf({ type: 'warning', text: `n1 ${patienceAdvice}` }, 'data')).toMatch(
    /^has lengthened .* raise --election-timeout-ms/,
  );
});
