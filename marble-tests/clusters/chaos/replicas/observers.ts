/**
 * Clients that observe the replicated state during a campaign. Their versions must not decrease,
 * and they must reach the last one.
 */
import type { Subscription } from 'rxjs';
import { defer, distinctUntilChanged, interval, map, startWith, switchMap } from 'rxjs';
import { WebSocket } from 'ws';
import { observe } from '../../../../adapters/node/reducer/observe.js';
import type { HeldLock } from '../../../../adapters/node/recipes/locks.js';
import type { ChaosCluster } from '../chaos-cluster.js';
import type { StateHistory } from './state-history.js';
import { mostVersions } from './member-faults.js';
import { versionsWith } from './parts.mjs';
import { onceChecker } from './reducer.mjs';

/** Longer than any campaign: after this time, an observer would accept an older state. */
const rollbackTimeoutMs = 3_600_000;

/** The interval for checking whether the members have changed. */
const lookMs = 1000;

export class Observers {
  private readonly observers: readonly Observer[];

  /** `far`: the host of the links for an observer. */
  private constructor(cluster: ChaosCluster, states: StateHistory, far: string) {
    const farUrls = (): string[] => cluster.members.map(({ port }) => `${far}:${port}`);
    this.observers = [
      new Observer('near', () => cluster.addresses, cluster, states),
      new Observer('far', farUrls, cluster, states),
    ];
  }

  /** One observer connects directly, the other through links with faults. */
  static async open(cluster: ChaosCluster, states: StateHistory): Promise<Observers> {
    return new Observers(cluster, states, await cluster.addLinksFrom('far'));
  }

  /** Whether all observers have this version. */
  haveReached(version: number): boolean {
    return this.observers.every((each) => each.version >= version);
  }

  /** The numbers of received states, as text. */
  get summary(): string {
    return this.observers.map(({ name, count }) => `${name} ${count}`).join(', ');
  }

  close(): void {
    for (const { following } of this.observers) following.unsubscribe();
  }
}

class Observer {
  version = 0;
  count = 0;
  private heldLock: HeldLock | null = null;
  readonly following: Subscription;

  constructor(
    readonly name: string,
    urls: () => readonly string[],
    cluster: ChaosCluster,
    private readonly states: StateHistory,
  ) {
    const reportViolation = (text: string): void =>
      cluster.reportViolation(`the observer ${name}: ${text}`);
    const urls$ = interval(lookMs).pipe(startWith(0), map(urls), distinctUntilChanged(isSame));
    const following$ = (list: readonly string[]) =>
      defer(() => {
        // A new observer may connect to a node that is behind.
        this.version = 0;
        this.heldLock = null;
        const versions = versionsWith(mostVersions, onceChecker(reportViolation));
        const options = { cluster: 'replica', rollbackTimeoutMs, webSocket: WebSocket };
        return observe(list, { ...versions, ...options }).state$;
      });
    this.following = urls$.pipe(switchMap(following$)).subscribe({
      next: ({ keys, locks }) => {
        if (keys.version < this.version)
          reportViolation(`went back from version ${this.version} to ${keys.version}`);
        this.version = keys.version;
        this.count += 1;
        this.states.addVersion(keys, `the observer ${name}`);
        this.onLock(locks['the lock'], reportViolation);
      },
      error: (error: unknown) => reportViolation(`failed: ${String(error)}`),
    });
  }

  /** Fencing tokens grow from holder to holder. */
  private onLock(heldLock: HeldLock | undefined, reportViolation: (text: string) => void): void {
    if (heldLock === undefined) return;
    const { token, owner } = this.heldLock ?? { token: 0, owner: '' };
    const isGrown =
      heldLock.token > token || (heldLock.token === token && heldLock.owner === owner);
    if (!isGrown)
      reportViolation(
        `${heldLock.owner} has the token ${heldLock.token} after ${token} of ${owner}`,
      );
    this.heldLock = heldLock;
  }
}

function isSame(before: readonly string[], after: readonly string[]): boolean {
  return before.join() === after.join();
}
