import type { ReactNode } from 'react';
import { Link, useSearchParams } from 'react-router';
import { Form } from './parts.js';
import { authClient } from './session.js';

export default function Login(): ReactNode {
  const isNew = useSearchParams()[0].has('new');
  const action = isNew ? 'Sign up' : 'Log in';

  async function send(field: (name: string) => string): Promise<void> {
    const account = { email: field('email'), password: field('password') };
    const { error } = isNew
      ? await authClient.signUp.email({ ...account, name: field('name') })
      : await authClient.signIn.email(account);
    if (error) throw new Error(error.message ?? error.statusText);
    // A full load, because a connection keeps the user that it began with.
    location.assign('/');
  }

  return (
    <main className="narrow panel">
      <h1 className="brand">Boards</h1>
      <p className="quiet">Plan your work together, live.</p>
      <Form key={action} send={send}>
        {isNew && (
          <label>
            Name <input name="name" autoComplete="name" maxLength={60} required />
          </label>
        )}
        <label>
          Email <input name="email" type="email" autoComplete="email" required />
        </label>
        <label>
          Password{' '}
          <input
            name="password"
            type="password"
            autoComplete={isNew ? 'new-password' : 'current-password'}
            minLength={8}
            required
          />
        </label>
        <button className="primary">{action}</button>
      </Form>
      {isNew ? (
        <Link to="/login">I have an account</Link>
      ) : (
        <Link to="?new">Create an account</Link>
      )}
    </main>
  );
}
