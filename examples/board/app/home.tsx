/** The boards and invitations of the user. */
import type { ReactNode } from 'react';
import type { LoaderFunctionArgs } from 'react-router';
import { Link, useLoaderData, useNavigate } from 'react-router';
import { preload } from 'rxraft/app/client';
import { usePreloadedQuery, useQuery } from 'rxraft/react';
import { api } from './api.js';
import { Action, colorOf, Entry, Form, Problem } from './parts.js';
import { sessionOf } from './session.js';

export const loader = ({ context }: LoaderFunctionArgs) =>
  preload(sessionOf(context).api.query.boards.mine);

export default function Home(): ReactNode {
  const boards = usePreloadedQuery(useLoaderData<typeof loader>(), api.query.boards.mine);
  const invitations = useQuery(api.query.invitations.mine);
  const navigate = useNavigate();
  const create = async (title: string): Promise<void> =>
    navigate(`/boards/${await api.command.boards.create(title)}`);
  return (
    <main className="home">
      <h1>Your boards</h1>
      <Problem error={boards.error ?? invitations.error} />
      {invitations.value?.map(({ board, title, by }) => (
        <div key={board} className="panel row">
          <p className="grow">
            {by} invites you to <b>{title}</b>.
          </p>
          <Action className="primary" run={() => api.command.invitations.accept({ board })}>
            Join
          </Action>
          <Action run={() => api.command.invitations.decline({ board })}>Decline</Action>
        </div>
      ))}
      <div className="tiles">
        {boards.value?.map(({ board, title, role }) => (
          <Link key={board} to={`/boards/${board}`} style={colorOf(title)}>
            <h2>{title}</h2>
            {role}
          </Link>
        ))}
        {boards.value?.length === 0 && <p className="quiet">You have no board yet.</p>}
      </div>
      <Form send={(field) => create(field('title'))}>
        <Entry label="Title of a new board" name="title" maxLength={120} />
        <button className="primary">Create</button>
      </Form>
    </main>
  );
}
