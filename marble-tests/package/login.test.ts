/** Compiles the files of docs/guides/login.md, and runs them. */
import type { Server } from 'node:http';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { newFolder, PlainPage } from '../app/served.js';
import { freeAddresses } from '../free-addresses.js';
import { errorsOf, Snippets } from '../snippets.js';

const guide = new Snippets('docs/guides/login.md', 'login');
const [, server = ''] = guide.programs;
const files = guide.programs.map((text) =>
  guide.write(text, /^\/\/ (.*)\.ts/.exec(text)?.[1] ?? ''),
);

afterAll(() => guide.remove());

it('compiles', () => {
  expect(errorsOf(files)).toEqual([]);
});

// The guide's own test. browser/organizations.test.ts runs its second server.
await import(/* @vite-ignore */ files.at(-1) ?? '');

it('signs up, serves a page, and ends it at the logout', async () => {
  const [listen, address = ''] = await freeAddresses(2);
  const origin = `http://${address}`;
  vi.stubEnv('BETTER_AUTH_URL', origin);
  const text = server
    .replace('3000', new URL(origin).port)
    .replace('(team, {', `$& ...${JSON.stringify({ listen, folder: newFolder() })},`);
  const started = await guide.start<{ node: { stop: () => Promise<void> }; server: Server }>(
    text,
    'started',
  );
  onTestFinished(started.node.stop);
  onTestFinished(() => void started.server.close());
  const post = (path: string, body: object, cookie = '') =>
    fetch(`${origin}/api/auth/${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', origin, cookie },
      body: JSON.stringify(body),
    });
  const email = 'ann@example.com';
  const { headers } = await post('sign-up/email', { name: 'Ann', email, password: 'long enough' });
  const cookie = headers.get('set-cookie')?.split(';')[0] ?? '';
  const page = await PlainPage.open(`${origin}/live`, { cookie });
  for (const query of [{ name: 'me' }, { name: 'nameOf', input: email }]) {
    expect(await page.ask({ type: 'subscribe', ...query })).toMatchObject({ value: 'Ann' });
  }
  await post('sign-out', {}, cookie);
  expect(await page.closed).toBe(4000);
});
