/** A page that keeps the outcomes of its commands, and checks its live query. */
import type { Observable } from 'rxjs';
import { WebSocket } from 'ws';
import { AppError, connect } from '../../../../adapters/data/app/client/connect.js';
import { codes } from '../../../../adapters/data/app/wire/errors.js';
import { callIds } from '../../deployment/app-ledger.js';
import type { HistoryFile } from '../history-file.js';
import type { Entry } from './journal.js';

/** See `program.mjs`. */
export interface JournalClient {
  readonly command: Record<'note' | 'slow', (id: string) => Promise<number>> & {
    close(): Promise<void>;
  };
  readonly query: { length(): Observable<number>; after(place: number): Observable<Entry[]> };
  close(): void;
}

/** No round lasts this long, so a page with this timeout gets each answer. */
export const patienceMs = 1_800_000;

export function connectTo(
  addresses: readonly string[],
  user: string,
  timeoutMs = patienceMs,
): JournalClient {
  const urls = addresses.map((address) => `ws://${address}/live?${user}`);
  return connect(urls, { timeoutMs, webSocket: WebSocket }) as unknown as JournalClient;
}

export class Page {
  readonly client: JournalClient;
  readonly outcomes = new Map<string, string>();
  pending = 0;
  /** The length of the journal, by its live query. */
  shown = 0;
  private readonly nextId: () => string;

  constructor(
    addresses: readonly string[],
    user: string,
    private readonly timeoutMs: number,
    private readonly history: HistoryFile,
    private readonly report: (violation: string) => void,
  ) {
    this.nextId = callIds(user);
    this.client = connectTo(addresses, user, timeoutMs);
    this.client.query.length().subscribe({
      next: (length) => {
        if (length < this.shown) report(`a query goes back from ${this.shown} to ${length}`);
        this.shown = length;
      },
      error: (error: unknown) => report(`a query ends with ${String(error)}`),
    });
  }

  /** Resolves with whether the command has a result. */
  async send(name: 'note' | 'slow'): Promise<boolean> {
    const id = this.nextId();
    this.pending += 1;
    try {
      const place = await this.client.command[name](id);
      if (this.shown < place) this.report(`a query lacks the finished command ${id}`);
      this.outcomes.set(id, String(place));
      this.history.count('ok', true);
      return true;
    } catch (error) {
      if (this.isExpected(error)) this.outcomes.set(id, error.outcome);
      else this.report(`${id} fails with ${String(error)}`);
      this.history.count(this.outcomes.get(id) === 'notApplied' ? 'fail' : 'unknown', true);
      return false;
    } finally {
      this.pending -= 1;
    }
  }

  /** Faults may take two leaders while a command is announced. */
  private isExpected(error: unknown): error is AppError {
    if (!(error instanceof AppError)) return false;
    return (
      error.code === codes.aborted ||
      (error.code === codes.unavailable && this.timeoutMs < patienceMs)
    );
  }
}
