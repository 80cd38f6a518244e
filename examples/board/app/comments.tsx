import type { ReactNode } from 'react';
import { usePagedQuery } from 'rxraft/react';
import { commentsPerPage } from '../shared.js';
import { api } from './api.js';
import type { loader } from './board.js';
import { Entry, Form, Problem } from './parts.js';

interface Props {
  board: string;
  id: string;
  preloaded: Awaited<ReturnType<typeof loader>>['comments'];
}

export function Comments({ board, id, preloaded }: Props): ReactNode {
  const options = { size: commentsPerPage, preloaded };
  const list = usePagedQuery(api.query.comments.list, { board, id }, options);
  return (
    <>
      <h3>Comments</h3>
      <Form send={(field) => api.command.comments.add({ board, id, text: field('text') })}>
        <Entry label="Write a comment" name="text" maxLength={1000} />
        <button className="primary">Send</button>
      </Form>
      <Problem error={list.error} />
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
    </>
  );
}
