/** A relay in virtual time, with links of a limited speed. */
import { Observable, Subject, VirtualTimeScheduler } from 'rxjs';
import { schedulerTime } from '../stepped-time.js';

export class VirtualRelay {
  readonly time = new VirtualTimeScheduler();
  private readonly stepped = schedulerTime(this.time, 50);
  readonly pass = this.stepped.pass;
  readonly settle = this.stepped.settle;
  /** The characters that all clients have sent. */
  sent = 0;
  /** What arrives in place of a text. Null: it is lost. */
  change: (text: string, from: string, to: string) => unknown = (text) => text;
  private readonly clients = new Set<{ id: string; data$: Subject<unknown> }>();

  constructor(
    private readonly latencyMs = 5,
    public bytesPerMs = Infinity,
  ) {}

  /** Like a WebSocketSubject, it connects when it is subscribed. */
  subject(id: string) {
    let freeAt = 0;
    const data$ = new Observable((subscriber) => {
      const client = { id, data$: new Subject<unknown>() };
      this.clients.add(client);
      client.data$.subscribe(subscriber);
      return () => this.clients.delete(client);
    });
    const deliver = (text: string) => {
      for (const client of this.clients) {
        const data = client.id === id ? null : this.change(text, id, client.id);
        if (data !== null) client.data$.next(data);
      }
    };
    const next = (text: string) => {
      this.sent += text.length;
      freeAt = Math.max(freeAt, this.time.now()) + text.length / this.bytesPerMs;
      this.time.schedule(() => deliver(text), Math.ceil(freeAt) + this.latencyMs - this.time.now());
    };
    return Object.assign(data$, { next });
  }

  restart(): void {
    for (const { data$ } of this.clients) data$.complete();
  }
}
