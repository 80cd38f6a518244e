/** A relay in virtual time, with links of a limited speed. */
import { Observable, Subject, VirtualTimeScheduler } from 'rxjs';

export class VirtualRelay {
  readonly time = new VirtualTimeScheduler();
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

  /** Lets time pass, and promises settle meanwhile. */
  async wait(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 50) {
      this.time.schedule(() => undefined, 50);
      this.time.maxFrames = this.time.now() + 50;
      this.time.flush();
      await new Promise(setImmediate);
    }
  }
}
