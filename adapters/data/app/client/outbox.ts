/** Keeps the frames of subscriptions behind the earlier commands of their page. */
import type { Commands } from './commands.js';

export type CommandOrder = Pick<Commands, 'newestId' | 'haveEnded'>;

export interface Held {
  /** The id of the last command that it waits for. */
  readonly after: number;
  readonly send: () => void;
}

export class Outbox {
  private readonly held = new Set<Held>();

  constructor(private readonly commands: CommandOrder) {}

  /** Calls `send` when the commands that are pending now have ended, which may be at once. */
  add(send: () => void): Held {
    const entry = { after: this.commands.newestId, send };
    this.held.add(entry);
    this.flush();
    return entry;
  }

  /** Drops an entry that still waits, unless a command has followed it. Returns whether it did. */
  takeBack(entry: Held | undefined): boolean {
    return entry?.after === this.commands.newestId && this.held.delete(entry);
  }

  flush(): void {
    for (const entry of this.held) {
      if (!this.commands.haveEnded(entry.after)) return;
      this.held.delete(entry);
      entry.send();
    }
  }
}
