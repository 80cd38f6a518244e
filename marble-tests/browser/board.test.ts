/** The example `board`, built, on three processes, with latency on each WebSocket. */
import { expect, it } from 'vitest';
import type { Tab } from './board.js';
import { Example } from './board.js';

const example = new Example('built');

const viewersOf = ({ page }: Tab) => page.locator('header li').allInnerTexts();
const follower = (): string => (example.leader().id === 'a' ? 'b' : 'a');

it('takes a refused move back', async () => {
  const cy = await example.open('cy');
  const seen = await cy.watch('Pick a name');
  const release = cy.holdAnswers();
  await cy.drag('Pick a name', 'Doing');
  await cy.page.getByLabel('Doing').getByText('Pick a name').waitFor();
  release();
  await cy.page.getByText('Only editors move cards.').waitFor();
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
    expect(await ann.page.getByRole('alert').allInnerTexts()).toEqual(['', '']);
  },
);
