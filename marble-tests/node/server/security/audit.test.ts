import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { AuditLog } from '../../../../adapters/node/server/security/audit.js';
import { newFolder } from '../../../storage/disk/history.js';

/** Each burst has 75 refusals: its client, its second, and how many of them are logged. */
it.each([
  { when: 'across a minute of the clock', who: 'aa', seconds: [59, 61], logged: [75, 25] },
  {
    when: 'and again in the next',
    who: 'aaaa',
    seconds: [0, 59, 60, 61],
    logged: [75, 25, 75, 25],
  },
  {
    when: 'whenever others begin',
    who: 'abab',
    seconds: [0, 59, 60, 61],
    logged: [75, 75, 75, 25],
  },
])('logs 100 refusals of a client in a minute, $when', ({ who, seconds, logged }) => {
  const path = newFolder();
  const log = new AuditLog({ path, describe: undefined, onEnded: () => undefined });
  const now = vi.spyOn(performance, 'now');
  onTestFinished(() => {
    now.mockRestore();
    log.close();
  });
  const lines = () => readFileSync(path, 'utf8').split('\n').length;
  const counts = seconds.map((second, burst) => {
    now.mockReturnValue(second * 1000);
    const before = lines();
    for (let count = 0; count < 75; count += 1) {
      log.record(
        { name: who.charAt(burst), role: 'read', prefixes: [], address: '' },
        { type: 'remove', id: 'c' },
        { type: 'refused', reason: 'forbidden', text: '' },
      );
    }
    return lines() - before;
  });
  expect(counts).toEqual(logged);
});
