/** The server renders the board for its user. Then the page goes live. */
import type { ReactNode } from 'react';
import { useState } from 'react';
import type { AppLoadContext, LoaderFunctionArgs } from 'react-router';
import { useLoaderData, useRouteError, isRouteErrorResponse } from 'react-router';
import type { AppError } from 'rxraft/app/client';
import { preload } from 'rxraft/app/client';
import { useCommand, usePagedQuery, usePreloadedQuery, useQuery } from 'rxraft/react';
import { api, moveCard, status } from './api.js';

const board = 'launch';
const firstCard = '1';
const size = 5;
const columns = ['To do', 'Doing', 'Done'] as const;

export async function loader({ context }: LoaderFunctionArgs<AppLoadContext>) {
  const { query } = context.api;
  const [role, cards, comments] = await Promise.all([
    preload(query.role, { board }),
    preload(query.cards.list, { board }),
    preload(query.comments.list, { board, id: firstCard }, { size }),
  ]).catch((error: unknown) => {
    const { code, message } = error as AppError;
    throw code === 'forbidden' ? new Response(message, { status: 403 }) : error;
  });
  return { user: context.user, role, cards, comments };
}

export function ErrorBoundary(): ReactNode {
  const error = useRouteError();
  return <p role="alert">{isRouteErrorResponse(error) ? error.data : 'The board has failed.'}</p>;
}

function Header(): ReactNode {
  const loaded = useLoaderData<typeof loader>();
  const { value: role } = usePreloadedQuery(loaded.role, api.query.role, { board });
  const { value: viewers = [] } = useQuery(api.query.viewers.list, { board });
  const { type } = useQuery(status).value ?? { type: 'connecting' };
  useQuery(api.query.viewers.here, { board });
  return (
    <header>
      <h1>Launch</h1>
      <p>{`${loaded.user}, ${role ?? 'no member'}`}</p>
      <ul aria-label="Viewers">
        {viewers.map((name) => (
          <li key={name}>{name}</li>
        ))}
      </ul>
      <span role="status" className={type}>
        {type}
      </span>
    </header>
  );
}

function Comments({ id }: { id: string }): ReactNode {
  const { comments: preloaded } = useLoaderData<typeof loader>();
  const list = usePagedQuery(api.query.comments.list, { board, id }, { size, preloaded });
  const add = useCommand(api.command.comments.add);
  const send = (form: FormData): void =>
    void add.run({ board, id, text: form.get('text') as string });
  return (
    <aside>
      <h2>Comments</h2>
      <form action={send}>
        <input name="text" aria-label="Comment" placeholder="Write a comment" required />
      </form>
      <p role="alert">{(list.error ?? add.error)?.message}</p>
      <ol>
        {list.value?.map(([key, { by, text }]) => (
          <li key={key}>
            <b>{by}</b> {text}
          </li>
        ))}
      </ol>
      {list.hasMore && (
        <button disabled={list.isLoadingMore} onClick={list.more}>
          Older
        </button>
      )}
    </aside>
  );
}

export default function Board(): ReactNode {
  const loaded = useLoaderData<typeof loader>();
  const { value: cards = [], error } = usePreloadedQuery(loaded.cards, api.query.cards.list, {
    board,
  });
  const [selected, select] = useState(firstCard);
  const move = useCommand(moveCard);
  return (
    <>
      <Header />
      <main aria-busy={move.isPending}>
        {columns.map((column) => (
          <section
            key={column}
            aria-label={column}
            onDragOver={(event) => event.preventDefault()}
            onDrop={(event) =>
              void move.run({ board, id: event.dataTransfer.getData('card'), column })
            }
          >
            <h2>{column}</h2>
            {cards
              .filter(([, card]) => card.column === column)
              .map(([id, { title }]) => (
                <button
                  key={id}
                  draggable
                  aria-pressed={id === selected}
                  onClick={() => select(id)}
                  onDragStart={(event) => event.dataTransfer.setData('card', id)}
                >
                  {title}
                </button>
              ))}
          </section>
        ))}
        <Comments id={selected} />
      </main>
      <p role="alert">{(error ?? move.error)?.message}</p>
    </>
  );
}
