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
const firstSeatKey = `first seat in ${name}`;

/** A seat is the number of a database. A tab takes the first of these that no other tab has. */
function seats(): number[] {
  const first = Number(localStorage.getItem(firstSeatKey));
  const last = sessionStorage.getItem(seatKey) ?? localStorage.getItem(seatKey) ?? first;
  return [...new Set([Number(last), ...Array.from({ length: 32 }, (_, at) => first + at)])];
}

function enter(nickname: string, [seat, ...others]: number[]): Observable<Game> {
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
      const isTaken = error instanceof StoreError && error.reason === 'locked';
      if (!isTaken || others.length === 0) throw error;
      return enter(nickname, others);
    }),
  );
}

/** An unused seat has an empty database, so the page returns as a new member. */
function changeSides(): void {
  const seat = String(Date.now());
  for (const storage of [sessionStorage, localStorage]) storage.setItem(seatKey, seat);
  localStorage.setItem(firstSeatKey, seat);
  location.reload();
}

function play(game: Game): Observable<unknown> {
  return merge(
    game.state$.pipe(tap(view.showMosaic)),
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
    view.clicks('change').pipe(tap(changeSides)),
  );
}

// For a new nickname, `switchMap` closes the room, and the same member enters it again.
view.nickname$
  .pipe(
    switchMap((nickname) =>
      enter(nickname, seats()).pipe(tap({ complete: () => view.showEnd('You have left.') })),
    ),
    switchMap(play),
  )
  .subscribe({ error: (error: unknown) => view.showEnd(String(error)) });
