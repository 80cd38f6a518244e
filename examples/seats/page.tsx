/** The page of a guest. It has no state of its own: the queries have it. */
import type { ReactNode } from 'react';
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { map, timer } from 'rxjs';
import { connect } from 'rxraft/app/client';
import { useCommand, useQuery } from 'rxraft/react';
import type { seats } from './seats.js';

/** From start.mjs. Behind a load balancer, `connect('/live')` is enough. */
declare const SERVERS: string[];

const guest = sessionStorage.getItem('guest') ?? crypto.randomUUID();
sessionStorage.setItem('guest', guest);
const servers = [...new Set([location.origin, ...SERVERS])];
const api = connect<typeof seats>(servers.map((server) => `${server}/live?guest=${guest}`));

const status = () => api.status$.pipe(map(({ type }) => type));
const secondsUntil = (time: number) =>
  timer(0, 1000).pipe(map(() => Math.max(0, Math.round((time - Date.now()) / 1000))));

const seatIds = Array.from('ABCDEF').flatMap((row) => Array.from('12345678', (at) => row + at));

function Header(): ReactNode {
  const { value = 'connecting' } = useQuery(status);
  return (
    <header>
      <div>
        <h1>The Tempest</h1>
        <p>Tonight at 8 · Quorum Theatre</p>
      </div>
      <span role="status" className={value}>
        {value}
      </span>
    </header>
  );
}

function Hall(): ReactNode {
  const { value: hall } = useQuery(api.query.hall);
  const mine = new Map(useQuery(api.query.mine).value);
  const toggle = useCommand((id: string) =>
    mine.has(id) ? api.command.release(id) : api.command.hold(id),
  );
  return (
    <section aria-label="Hall" aria-busy={toggle.isPending}>
      <div className="stage">Stage</div>
      <div className="seats">
        {seatIds.map((id) => {
          const state = mine.has(id) ? 'yours' : (hall?.[id] ?? 'free');
          return (
            <button
              key={id}
              className={state}
              aria-label={`${id}, ${state}`}
              disabled={hall === undefined || state === 'held' || hall[id] === 'sold'}
              onClick={({ detail: clicks }) => clicks > 1 || void toggle.run(id)}
            >
              {id}
            </button>
          );
        })}
      </div>
      <ul className="legend">
        {['free', 'held', 'sold', 'yours'].map((state) => (
          <li key={state}>
            <i className={state} />
            {state}
          </li>
        ))}
      </ul>
      <p role="alert">{toggle.error?.message}</p>
    </section>
  );
}

function Countdown({ until }: { until: number }): ReactNode {
  return <span>Held for {useQuery(secondsUntil, until).value} s</span>;
}

function Tickets(): ReactNode {
  const { value: mine = [] } = useQuery(api.query.mine);
  const book = useCommand(api.command.book);
  return (
    <section>
      <h2>Your seats</h2>
      {mine.length === 0 && <p>Pick a seat. We hold it for a minute.</p>}
      <ul className="tickets">
        {mine.map(([id, { ticket, heldUntil }]) => (
          <li key={id}>
            <b>{id}</b>
            {ticket ? (
              <span>
                {ticket.name} <code>{ticket.code}</code>
              </span>
            ) : (
              <Countdown until={heldUntil} />
            )}
          </li>
        ))}
      </ul>
      {mine.some(([, { ticket }]) => !ticket) && (
        <form
          onSubmit={(event) => {
            event.preventDefault();
            void book.run(new FormData(event.currentTarget).get('name') as string);
          }}
        >
          <label>
            Name on the ticket
            <input name="name" required pattern=".*\S.*" maxLength={40} />
          </label>
          <button className="yours" disabled={book.isPending}>
            Book
          </button>
        </form>
      )}
      <p role="alert">{book.error?.message}</p>
    </section>
  );
}

createRoot(document.querySelector('main') as HTMLElement).render(
  <StrictMode>
    <Header />
    <Hall />
    <Tickets />
  </StrictMode>,
);
