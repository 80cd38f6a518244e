/** The bar above all pages that need a login. */
import type { ReactNode } from 'react';
import { useEffect } from 'react';
import type { LoaderFunctionArgs } from 'react-router';
import { Link, Outlet, useLoaderData } from 'react-router';
import { useQuery } from 'rxraft/react';
import { status } from './api.js';
import { Action } from './parts.js';
import { authClient, sessionOf } from './session.js';

export const loader = ({ context }: LoaderFunctionArgs) => ({
  name: sessionOf(context).user.name,
});

export const shouldRevalidate = (): boolean => false;

export default function Frame(): ReactNode {
  const { name } = useLoaderData<typeof loader>();
  const { type } = useQuery(status).value ?? { type: 'connecting' };
  // Asking for the session renews it. If that fails, the next visit tries again.
  useEffect(() => void authClient.getSession().catch(() => undefined), []);
  // A logout ends the connections of its session, in each tab and on each node.
  useEffect(() => {
    if (type === 'refused') location.assign('/login');
  }, [type]);
  return (
    <>
      <nav className="row">
        <Link to="/" className="brand">
          Boards
        </Link>
        <span role="status" className={`grow dot ${type}`}>
          {type}
        </span>
        {name}
        <Action run={() => authClient.signOut({}, { throw: true })}>Log out</Action>
      </nav>
      <Outlet />
    </>
  );
}
