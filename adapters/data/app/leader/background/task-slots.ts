/** Shares the slots for running tasks: names take turns, and within a name its users do. */

/** The tasks of one name and one user. They begin in their order. */
export interface Lane {
  readonly name: string;
  readonly user: string;
}

/** Its tasks run one at a time. No task has this name, and no user this id. */
export const singleLane: Lane = { name: '', user: '' };

const slots = { all: 128, name: 64, user: 64, lane: 32 };

/** A map that continues where its last search has ended. */
class Rotation<V> extends Map<string, V> {
  private position = this.values();

  find<T>(select: (value: V) => T | undefined): T | undefined {
    for (let left = this.size; left > 0; left -= 1) {
      const value = this.position.next().value ?? (this.position = this.values()).next().value;
      const found = select(value as V);
      if (found !== undefined) return found;
    }
    return undefined;
  }
}

interface WaitingLane extends Lane {
  readonly keys: Rotation<string>;
}

/** Holds one key for each due task of the store. A search skips only what is full, which is few. */
export class TaskSlots {
  private readonly names = new Rotation<{ name: string; lanes: Rotation<WaitingLane> }>();
  private readonly waiting = new Map<string, WaitingLane>();
  private readonly taken: Lane[] = [];

  add(key: string, { name, user }: Lane): void {
    if (this.waiting.has(key)) return;
    const lanes = this.names.get(name)?.lanes ?? new Rotation<WaitingLane>();
    const lane = lanes.get(user) ?? { name, user, keys: new Rotation<string>() };
    this.names.set(name, { name, lanes });
    lanes.set(user, lane);
    lane.keys.set(key, key);
    this.waiting.set(key, lane);
  }

  delete(key: string): void {
    const lane = this.waiting.get(key);
    if (lane === undefined) return;
    const lanes = this.names.get(lane.name)?.lanes;
    this.waiting.delete(key);
    lane.keys.delete(key);
    if (lane.keys.size === 0) lanes?.delete(lane.user);
    if (lanes?.size === 0) this.names.delete(lane.name);
  }

  /** Gives a slot to the next task, if one may begin. */
  take(): { key: string; release: () => void } | undefined {
    const { taken } = this;
    if (taken.length >= slots.all) return undefined;
    const lane = this.names.find(({ name, lanes }) => {
      const ofName = taken.filter((each) => each.name === name);
      if (ofName.length >= (name === singleLane.name ? 1 : slots.name)) return undefined;
      return lanes.find((next) => {
        const count = (all: Lane[]): number => all.filter(({ user }) => user === next.user).length;
        return count(ofName) < slots.lane && count(taken) < slots.user ? next : undefined;
      });
    });
    const key = lane?.keys.find((first) => first);
    if (lane === undefined || key === undefined) return undefined;
    this.delete(key);
    taken.push(lane);
    return { key, release: () => void taken.splice(taken.indexOf(lane), 1) };
  }
}
