/** The tables of the board at each revision, and its queries as functions of plain lists. */
import type { ReadOnlyDatabase } from '../../../adapters/data/app/index.js';
import type { Account, boardTables, Item } from './board-program.js';

export interface BoardState {
  readonly revision: number;
  readonly notes: readonly Item[];
  readonly roles: Readonly<Record<string, string>>;
  readonly visits: readonly (readonly [key: string, text: string])[];
}

const ranked = ({ notes }: BoardState): Item[] => [...notes].sort((a, b) => a[1].rank - b[1].rank);

const startOf = (items: Item[], count: number): object => ({
  items: items.slice(0, count),
  hasMore: items.length > count,
});

/** What each query must return to a user with a role. `loaded`: the length of a paged list. */
export const answers = {
  all: (state) => ({ items: ranked(state) }),
  up: (state, _, loaded) => startOf(ranked(state), loaded),
  down: (state, _, loaded) => startOf(ranked(state).reverse(), loaded),
  ofRole: ({ notes, roles }, { id }) => ({ role: roles[id], count: notes.length }),
  ofTeam: ({ notes }, user) => notes.flatMap(([key, { team }]) => (team === user.team ? key : [])),
  visits: ({ visits }) => visits,
} satisfies Record<string, (state: BoardState, user: Account, loaded: number) => object>;

export class BoardModel {
  /** The first revision of each note. */
  readonly addedAt = new Map<string, number>();
  private readonly states: BoardState[] = [{ revision: -1, notes: [], roles: {}, visits: [] }];

  get newest(): BoardState {
    return this.states.at(-1) as BoardState;
  }

  /** The state at this revision, and all later ones. */
  since(revision: number): [BoardState, ...BoardState[]] {
    let at = this.states.length - 1;
    while ((this.states[at] as BoardState).revision > revision) at -= 1;
    return this.states.slice(at) as [BoardState];
  }

  onApplied(db: ReadOnlyDatabase<typeof boardTables>, revision: number): void {
    if (revision <= this.newest.revision) return;
    const [notes, roles] = [db.notes.entries(), Object.fromEntries(db.roles.entries())];
    for (const [key] of notes) if (!this.addedAt.has(key)) this.addedAt.set(key, revision);
    this.states.push({ revision, notes, roles, visits: db.visits.entries() });
  }
}
