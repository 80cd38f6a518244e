/** The server renders the board for its user. Then the page goes live. */
import type { ReactNode } from 'react';
import { useState } from 'react';
import type { LoaderFunctionArgs, ShouldRevalidateFunction } from 'react-router';
import { isRouteErrorResponse, useLoaderData, useRouteError, useSearchParams } from 'react-router';
import type { AppError } from 'rxraft/app/client';
import { preload } from 'rxraft/app/client';
import { skip, useCommand, useLastValue, usePreloadedQuery, useQuery } from 'rxraft/react';
import type { Column } from '../shared.js';
import { columns, commentsPerPage } from '../shared.js';
import { api, moveCard } from './api.js';
import { CardPanel } from './card-panel.js';
import { Comments } from './comments.js';
import { Lane } from './lane.js';
import { DeadEnd, Problem } from './parts.js';
import { sessionOf } from './session.js';
import { Online, TeamPanel } from './team-panel.js';

export async function loader({ context, params, request }: LoaderFunctionArgs) {
  const session = sessionOf(context);
  const { query } = session.api;
  const board = params['board'] ?? '';
  const id = new URL(request.url).searchParams.get('card');
  const [about, cards, comments] = await Promise.all([
    preload(query.boards.get, { board }),
    preload(query.cards.list, { board }),
    id ? preload(query.comments.list, { board, id }, { size: commentsPerPage }) : undefined,
  ]).catch((error: unknown) => {
    const { code, message } = error as AppError;
    if (code === 'rxraft/invalid') throw new Response('There is no such page.', { status: 404 });
    throw code === 'forbidden' ? new Response(message, { status: 403 }) : error;
  });
  return { me: session.user.id, board, about, cards, comments };
}

/** The page is live, so opening a card needs no loader. */
export const shouldRevalidate: ShouldRevalidateFunction = ({ currentUrl, nextUrl }) =>
  currentUrl.pathname !== nextUrl.pathname;

export function ErrorBoundary(): ReactNode {
  const error = useRouteError();
  return (
    <DeadEnd
      message={isRouteErrorResponse(error) ? String(error.data) : 'The board did not load.'}
    />
  );
}

export default function Board(): ReactNode {
  const { me, board, ...loaded } = useLoaderData<typeof loader>();
  const about = usePreloadedQuery(loaded.about, api.query.boards.get, { board });
  const { value: cards = [], error } = usePreloadedQuery(loaded.cards, api.query.cards.list, {
    board,
  });
  const [search, setSearch] = useState('');
  const text = search.trim();
  const found = useLastValue(useQuery(api.query.cards.search, text ? { board, text } : skip));
  const [params] = useSearchParams();
  const moving = useCommand(moveCard);
  if (error) return <DeadEnd message={error.message} />;

  const shown = cards.filter(({ id }) => found.value?.includes(id) ?? true);
  const open = cards.find(({ id }) => id === params.get('card'));
  const move = (id: string, column: Column, before: string | null): void =>
    void moving.run({ board, id, column, before });
  const common = { board, move, mayEdit: about.value?.role !== 'reader' };
  return (
    <main aria-busy={moving.isPending}>
      <header className="row">
        <h1 className="grow">{about.value?.title}</h1>
        <Online board={board} />
        <input
          type="search"
          aria-label="Search"
          placeholder="Search words, or a #tag"
          maxLength={120}
          value={search}
          onChange={(event) => setSearch(event.target.value)}
        />
      </header>
      <Problem error={moving.error ?? found.error} />
      <div className="board">
        {columns.map((column) => (
          <Lane
            key={column}
            {...common}
            column={column}
            cards={shown.filter((card) => card.column === column)}
            openId={open?.id}
            search={setSearch}
          />
        ))}
        {open ? (
          <CardPanel key={open.id} {...common} card={open} cards={cards}>
            <Comments board={board} id={open.id} preloaded={loaded.comments} />
          </CardPanel>
        ) : (
          <TeamPanel board={board} me={me} isOwner={about.value?.role === 'owner'} />
        )}
      </div>
    </main>
  );
}
