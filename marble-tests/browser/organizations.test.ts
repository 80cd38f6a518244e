/** The organizations of docs/guides/login.md on three nodes. Each page uses two of them. */
import type { IncomingMessage, RequestListener, Server } from 'node:http';
import { createServer } from 'node:http';
import { text as textOf } from 'node:stream/consumers';
import { build } from 'esbuild';
import type { Page } from 'playwright';
import { chromium as engine } from 'playwright';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { loginGuide } from '../data/app/login-guide.js';
import { listen, newFolder } from '../data/app/served.js';
import { freeAddresses } from '../free-addresses.js';
import { chromium } from './chromium.js';

const {
  guide,
  files,
  plansWithActiveOrg: plans,
  serverWithActiveOrg: server,
} = loginGuide('organizations');

afterAll(() => guide.remove());

const script = `
  import { createRoot } from 'react-dom/client';
  import { connect } from 'rxraft/app/client';
  import { useCommand, useQuery } from 'rxraft/react';
  const api = connect(new URLSearchParams(location.search).get('live'));
  function Plan() {
    const org = useQuery(api.query.activeOrg).value ?? '';
    const { value, error } = useQuery(api.query.list, { org });
    const save = useCommand(api.command.add);
    return <form action={(form) => save.run({ org, text: form.get('text') }).catch(() => {})}>
      <h1>{error?.code ?? (value && (value[0]?.[1].text ?? 'empty'))}</h1>
      <input name="text" disabled={save.isPending} /><output>{save.error?.code}</output>
    </form>;
  }
  createRoot(document.querySelector('main')).render(<Plan />);`;

const guideScript = `${files.get('plans-page.tsx')}
  import { createRoot } from 'react-dom/client';
  createRoot(document.querySelector('main')).render(<Home />);`;

async function htmlOf(contents: string): Promise<string> {
  const { outputFiles } = await build({
    stdin: { contents, loader: 'tsx', resolveDir: process.cwd() },
    bundle: true,
    minify: true,
    write: false,
    jsx: 'automatic',
  });
  return `<!doctype html><main></main><script>${outputFiles[0]?.text}</script>`;
}

/** Signs everyone in as Bob. */
function provider(): Promise<string> {
  const answer = async (request: IncomingMessage) => {
    if (request.headers.authorization === 'Bearer access') {
      return { id: '7', sub: '7', name: 'Bob', email: 'bob@example.com', email_verified: true };
    }
    const code = new URLSearchParams(await textOf(request)).get('code');
    return code === 'granted' ? { access_token: 'access', token_type: 'Bearer' } : {};
  };
  const handle: RequestListener = (request, response) => {
    const query = new URLSearchParams(request.url?.split('?')[1]);
    const location = `${query.get('redirect_uri')}?code=granted&state=${query.get('state')}`;
    if (query.has('state')) return void response.writeHead(302, { location }).end();
    response.setHeader('content-type', 'application/json');
    void answer(request).then((json) => response.end(JSON.stringify(json)));
  };
  return listen(createServer(handle));
}

async function startNodes() {
  const [a, b, c, ...web] = await freeAddresses(6);
  const origins = web.map((address) => `http://${address}`);
  const url = await provider();
  const urls = { authorizationUrl: url, tokenUrl: url, userInfoUrl: url };
  const config = [{ providerId: 'mock', clientId: 'id', clientSecret: 'secret', ...urls }];
  const withProvider = plans
    .replace('{ organization }', '{ genericOAuth, organization }')
    .replace('[organization()', `$&, genericOAuth(${JSON.stringify({ config })})`);
  guide.write(withProvider, 'plans');
  const [html, guideHtml] = await Promise.all([script, guideScript].map(htmlOf));
  const start = async (id: string, at: number) => {
    const baseURL = origins[at] ?? '';
    const options = { id, nodes: { a, b, c }, folder: newFolder(), timeoutMs: 20_000 };
    const text = server
      .replace('3000', new URL(baseURL).port)
      .replace(/\(plans, {.*}\)/, `(plans, ${JSON.stringify(options)})`)
      .replace('...login.options,', `$& baseURL: '${baseURL}',`)
      .replace('attach(server, {', `$& origins: ${JSON.stringify(origins)},`);
    type Started = { node: { stop: () => Promise<void> }; server: Server };
    const started = await guide.start<Started>(text, id);
    const [routes] = started.server.listeners('request') as RequestListener[];
    started.server.removeAllListeners('request').on('request', (request, response) => {
      if (request.url?.startsWith('/api/')) routes?.(request, response);
      else if (request.url === '/guide') response.end(guideHtml);
      else response.end(request.url === '/' ? '<!doctype html>' : html);
    });
    onTestFinished(started.node.stop);
    onTestFinished(() => void started.server.close());
  };
  await Promise.all(['a', 'b', 'c'].map(start));
  return origins;
}

function post(page: Page, path: string, body: object) {
  return page.evaluate(
    async (sent) => {
      const headers = { 'content-type': 'application/json' };
      const answer = await fetch(`/api/auth/${sent.path}`, {
        method: 'POST',
        headers,
        body: sent.json,
      });
      if (!answer.ok) throw new Error(`${sent.path}: ${await answer.text()}`);
      return (await answer.json()) as { id: string; url: string };
    },
    { path, json: JSON.stringify(body) },
  );
}

const shows = (page: Page, text: string) => expect.poll(() => page.textContent('h1')).toBe(text);

async function save(page: Page, text: string): Promise<void> {
  await page.fill('input', text);
  await page.press('input', 'Enter');
}

it('follows OAuth, an invitation, a switch, a new password and a removal without a reload', async () => {
  const [a = '', b = '', c = ''] = await startNodes();
  const browser = await engine.launch(chromium);
  onTestFinished(() => browser.close());
  const open = async (origin: string, signIn: (page: Page) => Promise<string>) => {
    const page = await browser.newPage();
    await page.goto(origin);
    await page.goto(await signIn(page));
    await shows(page, 'forbidden');
    return page;
  };
  const account = { name: 'Ann', email: 'ann@example.com', password: 'long enough' };
  const ann = await open(a, (page) =>
    post(page, 'sign-up/email', account).then(() => `${a}/?live=${b}/live`),
  );
  const phone = await open(c, (page) =>
    post(page, 'sign-in/email', account).then(() => `${c}/?live=${a}/live`),
  );
  const callbackURL = `${b}/?live=${c}/live`;
  const bob = await open(
    b,
    async (page) => (await post(page, 'sign-in/social', { provider: 'mock', callbackURL })).url,
  );
  const disturbances: unknown[] = [];
  for (const page of [ann, bob]) {
    page.on('load', () => disturbances.push('load'));
    page.on('pageerror', (error) => disturbances.push(error));
  }
  const found = async (page: Page, name: string) => {
    const { id } = await post(page, 'organization/create', { name, slug: name });
    await shows(page, 'empty');
    await save(page, `plan of ${name}`);
    await shows(page, `plan of ${name}`);
    return { organizationId: id };
  };
  const [acme, garage] = [await found(ann, 'acme'), await found(bob, 'garage')];
  const invite = async () => {
    const { id } = await post(ann, 'organization/invite-member', {
      ...acme,
      email: 'bob@example.com',
      role: 'member',
    });
    await post(bob, 'organization/accept-invitation', { invitationId: id });
  };

  await invite();
  await shows(bob, 'plan of acme');
  await post(bob, 'organization/set-active', garage);
  await shows(bob, 'plan of garage');
  await post(bob, 'organization/set-active', acme);
  await shows(bob, 'plan of acme');

  const passwords = { currentPassword: account.password, newPassword: 'even longer now' };
  await post(ann, 'change-password', { ...passwords, revokeOtherSessions: true });
  await shows(phone, 'rxraft/unauthenticated');
  await post(ann, 'organization/set-active', acme);
  await save(bob, 'by Bob');
  await shows(ann, 'by Bob');

  await post(ann, 'organization/remove-member', { ...acme, memberIdOrEmail: 'bob@example.com' });
  await save(ann, 'without Bob');
  await shows(bob, 'forbidden');
  await save(bob, 'too late');
  await expect.poll(() => bob.textContent('output')).toBe('forbidden');
  await invite();
  await shows(bob, 'without Bob');
  expect(disturbances).toEqual([]);

  // The guide's own page.
  const texts = (page: Page, selector: string) =>
    expect.poll(() => page.locator(selector).allTextContents());
  await phone.goto(`${c}/guide`);
  await texts(phone, 'p').toEqual(['Please log in']);
  await Promise.all([ann.goto(`${a}/guide`), bob.goto(`${b}/guide`)]);
  await save(ann, 'newest');
  await texts(bob, 'li').toContain('newest');
  await post(ann, 'organization/remove-member', { ...acme, memberIdOrEmail: 'bob@example.com' });
  await texts(bob, 'li').toEqual(['plan of garage']);
  await bob.click('text=New organization');
  await texts(bob, 'h2').toContain('Acme');
});
