/** The command `rxraft relay`, and the relay of the example, as processes. */
import { fileURLToPath } from 'node:url';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { defaultLimits } from '../../../adapters/node/relay/options.js';
import { freeAddresses } from '../../free-addresses.js';
import { answer, join } from '../../node/relay/clients.js';
import { Snippets } from '../../snippets.js';
import { cleanUp, Run, until } from './cluster.js';

afterEach(cleanUp);

const guide = new Snippets('docs/guides/rooms.md', 'relay-types');
const commands = [...guide.text.matchAll(/^npx rxraft (.*)$/gm)].map(([, line = '']) => line);

/** Runs a command on a free port. */
async function start(line: string): Promise<{ run: Run; url: string }> {
  const run = new Run([...line.split(' '), '--listen', '127.0.0.1:0']);
  await run.waitForOutput(/Ctrl-C/);
  return { run, url: /ws:\S+/.exec(run.output)?.[0] ?? '' };
}

it('the programs of the guide compile', () => {
  onTestFinished(() => guide.remove());
  expect(guide.compileErrors()).toEqual([]);
});

it.each([...commands, 'relay --limit rooms=100,connectionsPerRoom=16'])(
  '%s admits the pages of Vite, and those of --origin',
  async (line) => {
    const { url } = await start(line);
    expect(await answer(url, { origin: 'http://localhost:5173' })).toBe('open');
    const status = line.includes('--origin') ? /^open/ : /^403/;
    expect(await answer(url, { origin: 'https://game.example' })).toMatch(status);
  },
);

it.each(['SIGINT', 'SIGTERM'] as const)('prints its refusals, and ends at %s', async (signal) => {
  const { run, url } = await start('relay --limit rooms=1');
  const client = await join(url);
  for (let count = 0; count < 100; count += 1) {
    await answer(`${url}/game-7?SECRET`, { origin: 'https://game.example' });
  }
  await answer(`${url}/second?SECRET`);
  await run.waitForOutput(/second/);
  run.kill(signal);
  const { code, stdout, stderr } = await run.ended;
  expect([code, await client.closed]).toEqual([0, '1001 the relay is stopping']);
  expect(String(stdout)).toContain(`The relay listens at ${url}\nPages of any local port`);
  expect(stderr.split('\n')).toEqual([
    /```text\n(.*)/.exec(guide.text)?.[1],
    'refused 127.0.0.1 in "/second": the relay has its limit of 1 rooms. To allow more, raise ' +
      'rooms with --limit or the option limits',
    '',
  ]);
});

it('lists each limit with its default in its help', async () => {
  const { stdout } = await new Run(['relay', '--help']).ended;
  for (const [name, value] of Object.entries({ ...defaultLimits })) {
    expect(String(stdout)).toContain(`  ${name}=${value}\n`);
  }
});

it('explains a port in use', async () => {
  const address = (await start('relay')).url.slice('ws://'.length);
  const { code, stderr } = await new Run(['relay', '--listen', address]).ended;
  expect(code).toBe(1);
  expect(stderr).toContain(`${address} is in use: is this relay running already?`);
});

it.each([
  ['--listen', '8081', 'is not an address'],
  ['--listen', '0.0.0.0:8081', 'could enter any room.* --insecure'],
  ['--origin', 'game.example', 'is not an origin'],
  ['--limit', 'rooms', 'as in rooms=100'],
  ['--limit', 'room=1', 'is not one of'],
])('refuses %s %s', async (flag, value, hint) => {
  const { code, stderr } = await new Run(['relay', flag, value]).ended;
  expect(code).toBe(2);
  expect(stderr).toMatch(new RegExp(`^rxraft: ${flag}: .*${hint}`));
});

it('takes a public address with --insecure', async () => {
  // The port is taken on loopback, so the relay gets as far as listening, and opens nothing.
  const address = (await start('relay')).url.replace('ws://127.0.0.1', '0.0.0.0');
  const { stderr } = await new Run(['relay', '--listen', address, '--insecure']).ended;
  expect(stderr).toContain(`${address} is in use`);
});

it('the relay of the example takes a port and an origin', async () => {
  const program = fileURLToPath(new URL('../../../examples/tabs/relay.mjs', import.meta.url));
  const [address = ''] = await freeAddresses(1);
  const [url, origin] = [`ws://${address}`, 'https://game.example'];
  new Run([address.split(':')[1] ?? '', origin], { program });
  await until('it listens', async () => (await answer(url, { origin })) === 'open');
  expect(await answer(url, { origin: 'http://127.0.0.1:8080' })).toMatch(/^401/);
});
