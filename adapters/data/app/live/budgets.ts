/** What the live queries of one user take of a limit, by their names. */
import type { QueryResult } from './evaluation.js';

export type Share = readonly [name: string, amount: number];

export class Budget {
  used = 0;
  private readonly shares = new Map<string, number>();

  /** `name`: empty if the app has no such query. */
  add(name: string, amount: number): void {
    this.used += amount;
    this.shares.set(name, (this.shares.get(name) ?? 0) + amount);
  }

  largest([own, more]: Share = ['', 0]): Share | undefined {
    const all = new Map(this.shares).set(own, (this.shares.get(own) ?? 0) + more);
    return [...all].filter(([name, amount]) => name && amount > 0).sort((a, b) => b[1] - a[1])[0];
  }
}

/** A query that several pages of the user have open counts once. */
export class ReadBudget extends Budget {
  private readonly charges = new Map<unknown, { cost: number; holders: number }>();

  /** What `take` would add. */
  growthBy(results: QueryResult): number {
    const { charges } = this;
    return results.reduce(
      (sum, each) => sum + each.cost - (charges.get(each.budgetKey ?? each)?.cost ?? 0),
      0,
    );
  }

  take(name: string, results: QueryResult): void {
    this.add(name, this.growthBy(results));
    for (const result of results) {
      const holders = this.charges.get(result.budgetKey ?? result)?.holders ?? 0;
      this.charges.set(result.budgetKey ?? result, { cost: result.cost, holders: holders + 1 });
    }
  }

  release(name: string, results: QueryResult): void {
    for (const result of results) {
      const charge = this.charges.get(result.budgetKey ?? result);
      if (charge !== undefined) charge.holders -= 1;
      if (charge?.holders !== 0) continue;
      this.charges.delete(result.budgetKey ?? result);
      this.add(name, -charge.cost);
    }
  }
}
