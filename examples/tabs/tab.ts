/**
 * A shared mosaic. Each page is a member of a room, with its log in IndexedDB. With `?local`, the
 * tabs of one browser use a BroadcastChannel instead of the relay.
 */
import type { Observable } from 'rxjs';
import {
  catchError,
  combineLatest,
  exhaustMap,
  filter,
  merge,
  mergeMap,
  switchMap,
  take,
  tap,
} from 'rxjs';
import { broadcastChannel, webSocketChannel } from 'rxraft/network/channel';
import type { Room } from 'rxraft/room';
import { room, StoreError } from 'rxraft/room';
import type { Mosaic, Move } from './mosaic.js';
import { initialState, reducer } from './mosaic.js';
import * as view from './view.js';

type Game = Room<Mosaic, Move, number, view.Player>;

const link = new URL(location.href);
const invitation = link.searchParams.get('room');
const name = invitation || crypto.getRandomValues(new BigUint64Array(1)).join();
link.searchParams.set('room', name);

const channels = link.searchParams.has('local')
  ? broadcastChannel(name)
  : webSocketChannel(`${link.origin.replace('http', 'ws')}/${encodeURIComponent(name)}`);

const seatKey = `seat in ${name}`;
const lastSeat = (): number =>
  Number(sessionStorage.getItem(seatKey) ?? localStorage.getItem(seatKey));

/** A seat is the number of a database. If another tab has it, this tab takes the first free one. */
function enter(nickname: string, seat = lastSeat(), next = 0): Observable<Game> {
  return room({
    name,
    channels,
    reducer,
    initialState,
    create: !invitation,
    about: { nickname },
    database: `mosaic ${name} ${seat}`,
    snapshotEvery: { entries: 10 },
  }).pipe(
    tap(() => sessionStorage.setItem(seatKey, String(seat))),
    catchError((error: unknown) => {
      if (!(error instanceof StoreError && error.reason === 'locked')) throw error;
      return enter(nickname, next, next + 1);
    }),
  );
}

function play(game: Game): Observable<unknown> {
  return merge(
    game.state$.pipe(tap(view.showMosaic)),
    game.applied$.pipe(tap(view.animate)),
    combineLatest([game.members$, game.status$]).pipe(
      tap(([members, status]) => view.showRoom(game.id, members, status)),
    ),
    // The next visit begins at the seat that was a member last, which has the newest data.
    merge(game.state$, game.members$).pipe(
      tap(() => localStorage.setItem(seatKey, sessionStorage.getItem(seatKey) ?? '0')),
    ),
    // A link never founds a room, so it appears only when the room exists.
    game.status$.pipe(
      filter(({ phase }) => phase !== 'joining'),
      take(1),
      tap(() => view.showLink(link.href)),
    ),
    view.move$.pipe(mergeMap((move) => game.dispatch(move).then(view.showSaved, view.showError))),
    view.clicks('leave').pipe(exhaustMap(() => game.leave().catch(view.showError))),
    view.clicks('alone').pipe(exhaustMap(() => game.continueAlone().catch(view.showError))),
    view.clicks('change').pipe(exhaustMap(() => game.rejoin().catch(view.showError))),
  );
}

// For a new nickname, `switchMap` closes the room, and the same member enters it again.
view.nickname$
  .pipe(
    switchMap((nickname) =>
      enter(nickname).pipe(tap({ complete: () => view.showEnd('You have left.') })),
    ),
    switchMap(play),
  )
  .subscribe({ error: (error: unknown) => view.showEnd(String(error)) });
