/**
 * After a node has refused a command as overloaded, it also refuses those that the client sent
 * before it had that answer. None overtakes the refused one, so the client can repeat all in order.
 */
import type { Sequence } from './protocol.js';

/** Beyond this, the oldest sender is dropped. An overtaken command then fails in its client. */
const maxSenders = 4096;

export class RefusalOrder {
  /** The number of the first refused command of each sender. */
  private readonly refused = new Map<string, number>();

  /** `client`: as `Admission` counts it. A forwarding node numbers the commands of many. */
  onRefused(client: string, sequence: Sequence): void {
    const { refused } = this;
    const sender = `${sequence.client} ${client}`;
    refused.set(sender, Math.min(sequence.number, refused.get(sender) ?? Infinity));
    const [oldest = ''] = refused.keys();
    if (refused.size > maxSenders) refused.delete(oldest);
  }

  get isEmpty(): boolean {
    return this.refused.size === 0;
  }

  allows(client: string, sequence: Sequence): boolean {
    const sender = `${sequence.client} ${client}`;
    const first = this.refused.get(sender) ?? 0;
    if (sequence.number > first && sequence.answered < first) return false;
    this.refused.delete(sender);
    return true;
  }
}
