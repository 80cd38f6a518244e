/**
 * A client can take as much as it leaves to others: alone it gets half of the limit, the next one
 * half of the rest, and so on. Half is enough for a proxy, or for many programs on one machine.
 * See `clientOf` for what counts as one client.
 */
export class FairLimit {
  private total = 0;
  private readonly amounts = new Map<string, { amount: number }>();

  constructor(readonly max: number) {}

  get used(): number {
    return this.total;
  }

  /** What all clients together have left. */
  get free(): number {
    return this.max - this.total;
  }

  /** Whether the client may take `amount`. One that has nothing may take all that is left. */
  allows(client: string, amount = 1): boolean {
    const left = this.free - amount;
    const own = this.amounts.get(client)?.amount ?? 0;
    return left >= (own === 0 ? 0 : own + amount);
  }

  /** Returns false, and adds nothing, if the client may not take `amount`. */
  take(client: string, amount = 1): boolean {
    if (!this.allows(client, amount)) return false;
    this.add(client, amount);
    return true;
  }

  /** Adds `amount` without checking the limit. Pass a negative amount to release it. */
  add(client: string, amount: number): void {
    let own = this.amounts.get(client);
    if (own === undefined) this.amounts.set(client, (own = { amount: 0 }));
    own.amount += amount;
    this.total += amount;
    if (own.amount === 0) this.amounts.delete(client);
  }
}
