/** Requests of the page, sent to the leader, or to another node that responds. */
import type { Observable } from 'rxjs';
import {
  defer,
  EMPTY,
  filter,
  interval,
  map,
  merge,
  mergeMap,
  of,
  race,
  range,
  repeat,
  take,
  timer,
} from 'rxjs';
import { ofType } from '../../../../../lib/index.js';
import type { DashboardFrame } from '../protocol.js';
import { maxAppFrameBytes, maxRequestBytes } from '../protocol.js';
import type { AppRequest, PageAnswer, PageRequest } from '../requests.js';
import type { ConnectionEvent } from './connection.js';
import type { Member, Model } from './model.js';
import { isResponding } from './model.js';

export interface Outcome extends PageAnswer {
  /** The node that got the request, or empty. */
  readonly node: string;
  readonly elapsedMs: number;
}

/** How fast the page writes by itself. */
export type Pace = 'off' | 'few' | 'some' | 'many';

/** More than the 3 s after which a node gives up. */
const timeoutMs = 6000;

export class Requests {
  private ids = 0;

  constructor(
    private readonly model: Model,
    private readonly event$: Observable<ConnectionEvent>,
  ) {}

  /** Sends a request. Emits one outcome, also after a failure, and completes. */
  request(asked: PageRequest): Observable<Outcome> {
    return this.send(asked, () => this.model.requestTarget, [maxRequestBytes, 'rxraft put --file']);
  }

  /** The same for the tables and timers of an app. */
  askApp(asked: AppRequest): Observable<Outcome> {
    return this.send(asked, () => this.model.requestTarget, [maxAppFrameBytes, 'the command line']);
  }

  /** The same for the error texts that one node has of this code. */
  askErrors(member: Member, kind: string, name: string): Observable<Outcome> {
    const node = member.id;
    if (!isResponding(member)) {
      return of({ outcome: 'refused', text: 'the node does not respond', node, elapsedMs: 0 });
    }
    const limit = [maxAppFrameBytes, 'the log'] as const;
    return this.send({ type: 'errors', node, kind, name }, () => member, limit);
  }

  private send(
    asked: PageRequest | AppRequest,
    target: () => Member | null,
    [maxBytes, remedy]: readonly [number, string],
  ): Observable<Outcome> {
    return defer(() => {
      const begin = performance.now();
      const id = (this.ids += 1);
      const node = target();
      const end = (outcome: Outcome['outcome'], text: string): Outcome => ({
        outcome,
        text,
        node: node?.id ?? '',
        elapsedMs: performance.now() - begin,
      });
      if (node === null || node.send === null) return of(end('refused', 'no node responds'));
      if (new TextEncoder().encode(JSON.stringify({ ...asked, id })).length > maxBytes) {
        return of(end('refused', `this page sends at most ${maxBytes} bytes: use ${remedy}`));
      }
      const answer$ = this.event$.pipe(
        ofType<ConnectionEvent, 'frame'>('frame'),
        filter((event) => event.id === node.id),
        map(({ frame }) => frame),
        ofType<DashboardFrame, 'answer'>('answer'),
        filter((frame) => frame.id === id),
        map((answer) => ({ ...answer, ...end(answer.outcome, answer.text) })),
      );
      const lost$ = this.event$.pipe(
        ofType<ConnectionEvent, 'down'>('down'),
        filter((event) => event.id === node.id),
        map(() => end('unknown', `the connection to ${node.id} was lost`)),
      );
      const late$ = timer(timeoutMs).pipe(
        map(() => end('unknown', `no answer within ${timeoutMs / 1000} s`)),
      );
      const { send } = node;
      const sent$ = defer(() => {
        send({ ...asked, id });
        return EMPTY;
      });
      return merge(race(answer$, lost$, late$), sent$).pipe(take(1));
    });
  }

  /** Writes until unsubscribed. */
  writing(pace: Pace): Observable<Outcome> {
    let count = 0;
    const put$ = defer(() => {
      count += 1;
      return this.request({ type: 'put', key: `written/${count % 1000}`, value: String(count) });
    });
    if (pace === 'off') return EMPTY;
    if (pace === 'few') return interval(250).pipe(mergeMap(() => put$, 16));
    if (pace === 'some') return interval(20).pipe(mergeMap(() => put$, 64));
    // Without a leader requests fail at once: wait before the next one.
    const again = { delay: () => timer(this.model.leader === null ? 250 : 0) };
    return range(64).pipe(mergeMap(() => put$.pipe(repeat(again))));
  }
}
