/** The rules for commands and timers, which the simulator and the chaos test check alike. */

/** A timer loses its place, and waits at least this long, if two leaders are lost during it. */
const postponedMs = 60_000;

/** Returns the ids for the calls of a new client, in the order in which it sends them. */
export function callIds(name: string): () => string {
  const client = `${name}-${crypto.randomUUID().slice(0, 8)}`;
  let number = 0;
  return () => `${client}#${(number += 1)}`;
}

/** Takes the journal in its order. An outcome may come before or after its entry. */
export class Ledger {
  /** When each pending timer is due, in the order in which they were scheduled. */
  readonly timers = new Map<string, number>();
  /** For each timer: a later one that has fired before it. */
  private readonly overtakers = new Map<string, string>();
  private readonly fates = new Map<string, string>();
  /** The number of the last applied call of each client. */
  private readonly numbers = new Map<string, number>();

  constructor(private readonly hold: (condition: boolean, rule: string) => void) {}

  isApplied(id: string): boolean {
    return this.fates.get(id) === 'applied';
  }

  /** The order includes calls that their client gave up. */
  onApplied(id: string): void {
    this.decide(id, 'applied');
    const [client = '', number] = id.split('#');
    if (number === undefined) return;
    const last = this.numbers.get(client) ?? 0;
    this.hold(Number(number) >= last, `the call ${id} is applied after #${last}`);
    this.numbers.set(client, Number(number));
  }

  onNotApplied(id: string): void {
    this.decide(id, 'reported as not applied');
  }

  onFired(id: string, now: number): void {
    const at = this.timers.get(id);
    if (at === undefined) return this.hold(false, `the timer ${id} fires, but is not pending`);
    const overtaker = now < at + postponedMs ? this.overtakers.get(id) : undefined;
    this.hold(now >= at, `the timer ${id} fires early`);
    this.hold(overtaker === undefined, `the timer ${overtaker} fires before ${id}`);
    let isOlder = true;
    for (const [other, otherAt] of this.timers) {
      isOlder &&= other !== id;
      if (otherAt < at || (otherAt === at && isOlder)) this.overtakers.set(other, id);
    }
    this.timers.delete(id);
  }

  private decide(id: string, fate: 'applied' | 'reported as not applied'): void {
    const earlier = this.fates.get(id);
    this.hold(earlier === undefined, `the call ${id} was ${earlier}, and is now ${fate}`);
    this.fates.set(id, fate);
  }
}
