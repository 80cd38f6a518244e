import { createAuthClient } from 'better-auth/client';
import type { RouterContextProvider } from 'react-router';
import { redirect } from 'react-router';

export const authClient = createAuthClient();

/** For loaders. Sends a visitor without a session to the login. */
export function sessionOf({
  session,
}: Readonly<RouterContextProvider>): NonNullable<typeof session> {
  if (!session) throw redirect('/login');
  return session;
}
