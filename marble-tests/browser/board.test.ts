/** The example `board`, built, on three processes, with latency on each WebSocket. */
import { expect, it } from 'vitest';
import type { Tab } from './board.js';
import { Example } from './board.js';

const example = new Example('built');

const viewersOf = ({ page }: Tab) => page.locator('header li').allInnerTexts();
const follower = (): string => (example.leader().id === 'a' ? 'b' : 'a');

const titlesOf = ({ page }: Tab, column = 'To do') =>
  page.getByLabel(column).getByRole('link').allInnerTexts();

it('prints the address of a dashboard', async () => {
  const response = await fetch(/dashboard (\S+)/.exec(example.output)?.[1] ?? '');
  expect(await response.text()).toContain('<title>rxraft');
});

it('leads from localhost to the address that logins hold for', async () => {
  const response = await fetch(example.urlOf('a').replace('127.0.0.1', 'localhost'));
  expect(response.url).toBe(`${example.urlOf('a')}/login`);
});

it('signs up, logs out in all tabs, and logs in on another node', async () => {
  const dan = await example.tab();
  const password = crypto.randomUUID();
  await dan.page.goto(example.urlOf('b'));
  await dan.page.getByText('Create an account').click();
  await dan.page.getByLabel('Name').fill('dan');
  await dan.page.getByLabel('Email').fill('dan@example.com');
  await dan.enter('Password', password);
  await dan.enter('Title of a new board', 'Garden');
  await dan.page.getByLabel('Online').getByText('dan').waitFor();

  const other = await example.tab();
  await other.page.context().addCookies(await dan.page.context().cookies());
  await other.page.goto(example.urlOf('c'));
  await other.page.locator('nav .live').waitFor();
  await dan.page.getByText('Log out').click();
  for (const { page } of [dan, other]) await page.waitForURL('**/login');

  await other.page.getByLabel('Email').fill('dan@example.com');
  await other.enter('Password', 'not the password');
  expect(await other.page.getByRole('alert').innerText()).toBe('Invalid email or password');
  await other.enter('Password', password);
  await other.page.getByText('Garden').waitFor();
});

it('lets two users share a board, from the invitation to the removal', async () => {
  const [ann, bob] = await Promise.all([example.tab('ann'), example.tab('bob')]);
  await Promise.all([ann.page.goto(example.urlOf('b')), bob.page.goto(example.urlOf('c'))]);
  await ann.enter('Title of a new board', 'Party');
  await ann.enter('Email address', 'ann@example.com');
  await ann.page.getByText('is a member already').waitFor();
  expect(await ann.page.getByLabel('Email address').inputValue()).toBe('ann@example.com');
  await ann.enter('Email address', 'Bob@example.com');
  await bob.page.getByText('Join').click();
  await bob.page.getByRole('link', { name: 'Party' }).click();
  await expect.poll(() => viewersOf(ann)).toEqual(['ann', 'bob']);

  const [cake, band, hall] = ['Bake a <b>cake</b>', 'Book a band', 'Rent a hall'] as const;
  for (const title of [cake, band, hall]) await ann.enter('Add a card', title);
  await bob.page
    .getByText(hall)
    .dragTo(bob.page.getByText(cake), { targetPosition: { x: 20, y: 5 } });
  await expect.poll(() => titlesOf(ann)).toEqual([hall, cake, band]);

  // Without a mouse
  await bob.page.getByText(band).press('Enter');
  await bob.page.locator('aside :focus').waitFor();
  for (const key of ['Tab', 'Tab', 'Enter']) await bob.page.keyboard.press(key);
  await expect.poll(() => titlesOf(ann)).toEqual([hall, band, cake]);
  await ann.enter('Search', 'ba');
  await expect.poll(() => titlesOf(ann)).toEqual([band, cake]);
  await bob.enter('Add a tag', 'Music');
  await ann.page.getByText('#music').click();
  await expect.poll(() => titlesOf(ann)).toEqual([band]);
  await bob.page.getByLabel('Column').press('ArrowDown');
  await expect.poll(() => titlesOf(ann, 'Doing')).toEqual([band]);
  await bob.page.keyboard.press('Escape');
  expect(await bob.page.locator(':focus').innerText()).toBe(band);

  await ann.page.getByText('Send it now').click();
  await bob.page.getByLabel('Last digest').getByText(`Doing: ${band}`).waitFor();
  await expect.poll(() => example.output).toMatch(/bob@example.com[^}]*Digest of Party/);
  await ann.page.getByLabel('Remove bob').click();
  await bob.page.getByText('You are not a member of this board.').waitFor();
  expect(await bob.page.locator('article').count()).toBe(0);
  ann.page.once('dialog', (dialog) => void dialog.accept());
  await ann.page.getByText('Delete this board').click();
  await expect.poll(() => ann.page.locator('.tiles h2').allInnerTexts()).toEqual(['Launch']);
});

it('takes a refused move back', async () => {
  const ann = await example.open('ann', 'a', example.paths.board);
  const cy = await example.open('cy');
  await ann.page.getByTitle('Make cy editor').click();
  await cy.page.getByText('Rename').waitFor();
  const seen = await cy.watch('Pick a name');
  const release = cy.holdAnswers();
  await ann.page.getByTitle('Make cy reader').click();
  await ann.page.getByTitle('Make cy editor').waitFor();
  await cy.drag('Pick a name', 'Doing');
  await cy.page.getByLabel('Doing').getByText('Pick a name').waitFor();
  release();
  await cy.page.getByText('Only editors change cards.').waitFor();
  expect((await seen.jsonValue()).columns).toEqual(['Done', 'Doing', 'Done']);
});

it('pages through comments while another user writes, and drops a closed tab', async () => {
  const [ann, bob] = await Promise.all([example.open('ann', 'b'), example.open('bob', 'c')]);
  await expect.poll(() => viewersOf(ann)).toEqual(['ann', 'bob']);
  for (const text of ['First', 'Second']) {
    await bob.comment(text);
    await ann.page.getByText('Older').click();
  }
  const chapters = Array.from({ length: 12 }, (_, at) => `bob Chapter ${12 - at} is ready.`);
  await expect
    .poll(() => ann.page.locator('ol li').allInnerTexts())
    .toEqual(['bob Second', 'bob First', ...chapters]);
  await bob.page.close();
  await expect.poll(() => viewersOf(ann)).toEqual(['ann']);
});

it.each([
  ['before', 'Draw a logo'],
  ['after', 'Test a failover'],
])(
  'moves a card at once, and keeps it there when the leader is killed %s the commit',
  async (when, title) => {
    await expect
      .poll(() => Promise.all(['a', 'b', 'c'].map((id) => fetch(example.urlOf(id)))))
      .toHaveLength(3);
    const bob = await example.open('bob', follower());
    const ann = await example.open('ann', example.leader().id);
    const histories = await Promise.all([ann.watch(title), bob.watch(title)]);
    const moved = ({ page }: Tab) => page.getByLabel('Doing').getByText(title).waitFor();
    const { pid } = example.leader();

    const release = ann.holdAnswers();
    if (when === 'before') process.kill(pid, 'SIGSTOP');
    await ann.drag(title, 'Doing');
    await moved(ann);
    if (when === 'after') await moved(bob);
    expect(await ann.page.locator('main').getAttribute('aria-busy')).toBe('true');
    const { sockets } = ann;
    process.kill(pid, 'SIGKILL');
    await expect.poll(() => ann.sockets).toBeGreaterThan(sockets);
    release();

    await ann.page.locator('main[aria-busy=false]').waitFor();
    await moved(bob);
    await ann.comment(`Killed ${when}`);
    await expect.poll(() => viewersOf(bob)).toEqual(['ann', 'bob']);
    for (const seen of histories)
      expect((await seen.jsonValue()).columns).toEqual(['To do', 'Doing']);
    expect(await ann.page.getByRole('alert').allInnerTexts()).toEqual([]);
  },
);
