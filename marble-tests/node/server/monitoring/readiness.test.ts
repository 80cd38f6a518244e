/** Whether a node is ready, for load balancers. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Progress } from '../../../../adapters/node/server/monitoring/readiness.js';
import { unreadinessOf } from '../../../../adapters/node/server/monitoring/readiness.js';
import { Overloaded } from '../../../../adapters/errors.js';

const follower: Progress = {
  id: 'n1',
  leader: () => 'n2',
  loaded: () => null,
  isVoter: () => true,
  isReady: () => true,
  committed: () => 7,
  applied: () => 7,
  read: () => Promise.reject(new Error('it does not lead')),
};

describe('a node', () => {
  it('is ready if it knows a leader and has applied all committed entries', async () => {
    expect(await unreadinessOf(follower)).toBe(null);
    expect(await unreadinessOf({ ...follower, leader: () => 'n1', read: async () => 1 })).toBe(
      null,
    );
  });

  it('is not ready without a leader', async () => {
    expect(await unreadinessOf({ ...follower, leader: () => null })).toBe('n1 knows no leader');
  });

  it('says how much of its stored log it has applied, also without a leader', async () => {
    const reason = await unreadinessOf({ ...follower, leader: () => null, applied: () => 3 });
    expect(reason).toBe('n1 knows no leader, and it has applied 3 of 7 entries');
  });

  it('is not ready while it is a non-voter', async () => {
    expect(await unreadinessOf({ ...follower, isVoter: () => false })).toBe('n1 is not a voter');
  });

  it('is not ready unless its status is', async () => {
    expect(await unreadinessOf({ ...follower, isReady: () => false })).toContain('its disk');
  });

  it('is not ready if the entries that it waits for make it a non-voter', async () => {
    let applied = 3;
    const demoted = { ...follower, applied: () => applied, isVoter: () => applied < 7 };
    const waiting = unreadinessOf(demoted);
    applied = 7;
    expect(await waiting).toBe('n1 is not a voter');
  });

  it('is not ready while it loads a snapshot, and says how far it is', async () => {
    const reason = await unreadinessOf({ ...follower, loaded: () => 0.456 });
    expect(reason).toBe('n1 is loading its state: 45 % done');
  });

  it('is not ready until it has caught up with its leader', async () => {
    let applied = 3;
    const lagging = { ...follower, applied: () => applied };
    expect(await unreadinessOf(lagging, 50)).toContain('it has applied 3 of 7 entries');
    const waiting = unreadinessOf(lagging, 10_000);
    applied = 7;
    expect(await waiting).toBe(null);
  });

  it('is ready if it has caught up just before the time is over', async () => {
    let applied = 3;
    // The applied index is checked after 0 and 20 ms.
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const waiting = unreadinessOf({ ...follower, applied: () => applied }, 30);
    vi.advanceTimersByTime(25);
    applied = 7;
    vi.advanceTimersByTime(5);
    expect(await waiting).toBe(null);
  });

  it('is ready while it leads and its request queue is full', async () => {
    const read = (): Promise<never> => Promise.reject(new Overloaded());
    expect(await unreadinessOf({ ...follower, leader: () => 'n1', read })).toBe(null);
  });

  it('is not ready while it leads and applies its stored log, and says how far it is', async () => {
    const read = () => new Promise(() => undefined);
    const reason = await unreadinessOf(
      { ...follower, leader: () => 'n1', applied: () => 3, read },
      50,
    );
    expect(reason).toBe('n1 is behind: it has applied 3 of 7 entries');
  });

  it('is not ready while it leads without a majority', async () => {
    const leads = { ...follower, leader: () => 'n1' };
    expect(await unreadinessOf(leads)).toContain('no majority');
    const silent = { ...leads, read: () => new Promise(() => undefined) };
    expect(await unreadinessOf(silent, 50)).toContain('no majority');
  });
});
