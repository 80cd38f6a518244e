/** An app in virtual time. */
import { catchError, from, map, of } from 'rxjs';
import { it } from 'vitest';
import type { AppError } from '../../../adapters/data/app/index.js';
import { AppCluster } from '../../../adapters/tools/testing/app-cluster.js';
import { marbles } from '../../marbles.js';
import { seats } from './seats.js';

it(
  'a hold expires after ten minutes although the leader is cut off',
  marbles((m) => {
    const { connect, cut$ } = new AppCluster(seats);
    const ann = connect({ name: 'ann' });
    m.cold('1s h').subscribe(() => void ann.command.hold('A1'));
    m.cold('5m a', { a: ['a'] }).subscribe((cut) => cut$.next(cut));
    m.expect(ann.query.mine()).toBeObservable('400ms e 599ms h 599999ms e', { e: [], h: ['A1'] });
  }),
);

it(
  'of two users who want one seat, one is refused',
  marbles((m) => {
    const { connect } = new AppCluster(seats);
    const hold$ = (name: string) =>
      from(connect({ name }).command.hold('A1')).pipe(
        map(({ ticket }) => typeof ticket),
        catchError((error: unknown) => of((error as AppError).code)),
      );
    m.expect(hold$('ann')).toBeObservable('400ms (t|)', { t: 'string' });
    m.expect(hold$('bob')).toBeObservable('400ms (r|)', { r: 'taken' });
  }),
);
