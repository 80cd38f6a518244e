/** `history` of a table, and `export` with `--deleted` and `--tables`, on real archives. */
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { concatMap, firstValueFrom } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { defineApp, migration, table } from '../../adapters/app/index.js';
import { startApp } from '../../adapters/app/node.js';
import { keyValueNode } from '../../adapters/key-value/embedded.js';
import { freeAddresses } from '../free-addresses.js';
import { inCampaign } from '../search.js';
import { cleanUp, Run, temporaryFolder, until } from './cluster.js';

const folder = temporaryFolder();
const [address = ''] = await freeAddresses(1);
const env = { RXRAFT_NODES: address, TMPDIR: temporaryFolder() };
const entryPoint = new URL('../../dist/bundles/library/app.js', import.meta.url).href;
const quiet = { timeoutMs: 60_000, onWarning: () => undefined };
const placeOf = (name: string) => ({
  ...quiet,
  folder: join(folder, `${name}-data`),
  archive: { folder: join(folder, name) },
});

afterAll(cleanUp);

async function rxraft(line: string, input: Uint8Array = Buffer.of()) {
  const { code, stdout, stderr } = await new Run(line.split(' '), { folder, env, input }).ended;
  expect(readdirSync(env.TMPDIR)).toEqual([]);
  return { code, stdout: stdout.toString(), stderr };
}

function jsonOf(text: string) {
  return text.match(/.+/g)?.map((line) => JSON.parse(line) as Record<string, unknown>) ?? [];
}

/** Such as `members/ann 10` for each line. */
function recordsOf(text: string): string {
  const textOf = ({ table, key, record }: Record<string, unknown>) => [
    table,
    '/',
    key,
    ' ',
    record,
  ];
  return jsonOf(text)
    .map((line) => textOf(line).join(''))
    .join(', ');
}

/** `write('members/ann 10', 'members/bob')` sets one record and deletes the other. */
function gymOf(isMigrated: boolean) {
  const toCents = migration((euros: number, key) => (key === 'cy' ? null : euros * 100), {
    mayDelete: 1,
    triggers: 'all',
  });
  const { app, command } = defineApp({
    user: z.string(),
    tables: {
      bookings: table(z.int()),
      members: table(z.int(), { migrations: isMigrated ? { toCents } : {} }),
      settings: table(z.int()),
      tokens: table(z.int(), { secret: true }),
    },
  });
  return app({
    write: command.internal(z.array(z.string()), ({ db }, writes) => {
      for (const [name, key = '', value] of writes.map((each) => each.split(/[/ ]/))) {
        const records = db[name as 'members'];
        if (value === undefined) records.delete(key);
        else records.set(key, Number(value));
      }
    }),
  });
}

async function runGym(name: string, isMigrated: boolean, ...commands: string[]): Promise<void> {
  const node = startApp(gymOf(isMigrated), { ...placeOf(name), listen: address });
  for (const writes of commands) await node.command.write(writes.split(', '));
  await node.stop();
}

describe('an app', () => {
  const revisions = { ann: 0, bob: 0 };

  beforeAll(async () => {
    await runGym(
      'gym',
      false,
      'members/ann 10, members/bob 10, bookings/a 1, bookings/b 2, tokens/t 1, settings/ 1',
      'members/ann, bookings/a',
      'members/bob 60, members/ann 5, settings/x 2',
      'members/new 1, members/new, bookings/b, bookings/b 3',
      'members/bob, bookings/b, tokens/t, tokens/u 2',
      'members/ann, members/cy 7, bookings/c 4',
    );
    const lines = jsonOf((await rxraft('export --deleted members --from gym')).stdout);
    Object.assign(revisions, { ann: lines[0]?.deletedAt, bob: lines[1]?.deletedAt });
  }, 60_000);

  it.each([
    [
      '--tables members,bookings',
      'members/ann 10, members/bob 60, members/ann 5, bookings/a 1, bookings/b 3',
    ],
    ['--tables bookings,members --since ANN --at BOB', 'bookings/b 3, members/bob 60'],
    ['--prefix members/a --since 2020-01-01T00:00Z', 'members/ann 10, members/ann 5'],
    ...inCampaign(['settings --since 0', ''], ['--since BOB', 'members/ann 5']),
  ])('export --deleted %s has each record as it was before its deletion', async (flags, lines) => {
    const given = flags.replace('ANN', String(revisions.ann)).replace('BOB', String(revisions.bob));
    const { code, stdout, stderr } = await rxraft(`export --deleted ${given} --from gym`);
    expect([code, recordsOf(stdout)]).toEqual([0, lines]);
    expect(stderr).not.toContain('Warning');
  });

  it('history lists each change of a table, with the revisions of the export', async () => {
    const { ann, bob } = revisions;
    const { stdout } = await rxraft(`history members/ --from gym --since ${ann - 1} --at ${bob}`);
    expect(stdout.match(/.+/g)?.map((line) => line.split('\t').slice(1))).toEqual([
      [String(ann), 'members/ann', 'deleted'],
      [expect.any(String), 'members/bob', '60'],
      [expect.any(String), 'members/ann', '5'],
      [String(bob), 'members/bob', 'deleted'],
    ]);
    expect(jsonOf((await rxraft('history tokens/ --json --from gym')).stdout)).toMatchObject([
      { table: 'tokens', key: 't', record: 1 },
      { table: 'tokens', key: 't', revision: bob, deleted: true },
      { table: 'tokens', key: 'u', record: 2 },
    ]);
  });

  it('history keeps TABLE/ for the record with the empty key, if there is one', async () => {
    const { stdout, stderr } = await rxraft('history settings/ --from gym');
    expect([stdout, stderr]).toEqual([
      expect.stringMatching(/^\S+Z\t\d+\t1\n$/),
      expect.stringContaining('give --prefix'),
    ]);
  });

  type Case = [line: string, code: number, text: string];
  it.each<Case>([
    ['export --deleted --tables members,bokings --from gym', 1, 'no table bokings'],
    ['history bokings/ --from gym --since 0', 1, 'bokings/: not found'],
    ['export --deleted --from gym --since 2999-01-01T00:00Z', 1, 'check the time zone'],
    ['history members --from gym', 1, 'give TABLE/'],
    ['export --deleted members', 2, '--deleted needs --from'],
    ['export members --from gym --since 0', 2, '--since needs --deleted'],
    ['export --tables members bookings --from gym', 2, 'with commas'],
    ...inCampaign<Case>(
      ['export --deleted --from gym --since 20000 --at 10000', 1, 'must be before --at'],
      ['export --deleted --from gym --sqlite lost.db', 2, 'cannot be used with'],
      ['export --deleted gym/lost.jsonl --from gym', 2, 'would change gym'],
      ['export --tables members/ann --from gym', 2, 'names of tables'],
      ['history --from gym', 2, 'give either a key'],
    ),
  ])('rxraft %s exits with %i, and prints no line', async (line, code, text) => {
    expect(await rxraft(line)).toEqual({
      code,
      stdout: '',
      stderr: expect.stringContaining(text) as string,
    });
  });

  describe('while it runs', () => {
    beforeAll(async () => {
      const node = startApp(gymOf(false), { ...placeOf('gym'), listen: address });
      await node.started;
      writeFileSync(
        join(folder, 'gym.mjs'),
        `import { defineApp, table } from '${entryPoint}';
        const any = { '~standard': { version: 1, validate: (value) => ({ value }) } };
        export default defineApp({ user: any, tables: { tokens: table(any) } }).app({});`,
      );
      return () => node.stop();
    }, 60_000);

    it.each(['', ' --from gym'])(
      'export --tables%s keeps the order of the tables',
      async (from) => {
        const { stdout, stderr } = await rxraft(`export --tables members,bookings${from}`);
        expect(recordsOf(stdout)).toBe('members/cy 7, bookings/c 4');
        expect(stderr).not.toContain('secret');
      },
    );

    it.each([
      'export',
      'export --from gym',
      'export --deleted --from gym',
      'export --raw',
      'rehearse --app gym.mjs --from gym --export tokens',
      ...inCampaign(
        'export tokens ./tokens',
        'export --raw --from gym',
        'export --raw --deleted --from gym',
      ),
    ])('rxraft %s succeeds, and warns that its output has a secret table', async (line) => {
      const { code, stderr } = await rxraft(line);
      expect([code, stderr]).toEqual([0, expect.stringContaining('has secret tables: tokens.\n')]);
    });

    it.each([
      'export --sqlite all.db',
      'export --raw --sqlite raw.db',
      'export --sqlite past.db --from gym --tables members,tokens',
    ])('rxraft %s warns of the secret table', async (line) => {
      const { code, stderr } = await rxraft(line);
      expect([code, stderr]).toEqual([0, expect.stringContaining('has secret tables: tokens.\n')]);
    });
  });
});

it('export --deleted refuses records that a migration has missed, and takes all others', async () => {
  await runGym(
    'euros',
    false,
    'members/ann 1, members/bob 2, members/cy 3, bookings/a 1',
    'members/ann, bookings/a',
  );
  await runGym('euros', true, 'members/bob');
  const history = await rxraft('history members/ --json --from euros');
  const deletions = jsonOf(history.stdout).filter(({ deleted }) => deleted);
  const [ann = 0, cy = 0] = deletions.map(({ revision }) => Number(revision));
  const exported = (flags: string) => rxraft(`export --deleted --from euros ${flags}`);
  for (const [flags, key] of [
    [`--at ${ann}`, 'ann'],
    [`--since ${ann}`, 'cy'],
  ] as const) {
    const { code, stdout, stderr } = await exported(flags);
    expect([code, stdout]).toEqual([1, '']);
    expect(stderr).toMatch(new RegExp(`members/${key} was deleted .* the migration toCents`));
  }
  expect(recordsOf((await exported(`--since ${cy}`)).stdout)).toBe('members/bob 200');
  expect(recordsOf((await exported('bookings')).stdout)).toBe('bookings/a 1');
});

it('a store gets its deleted keys back, but not those of a lease that has ended', async () => {
  const options = { ...placeOf('store'), id: 'a', nodes: { a: address } };
  const first = keyValueNode(options);
  await first.put('cart/ann', 'tea', { ttlMs: 3_600_000 });
  await first.put('cart/', 'plain');
  await first.put('color', 'red');
  const lease$ = first.lease$({ ttlMs: 3_600_000 });
  await firstValueFrom(lease$.pipe(concatMap((lease) => first.put('cart/bob', 'on', { lease }))));
  await until('the lease has ended', async () => (await first.get('cart/bob')) === undefined);
  for (const key of ['cart/ann', 'color']) await first.delete(key);
  await first.stop();

  const { stdout: changes } = await rxraft('history --prefix cart/a --from store');
  expect(changes).toMatch(/^\S+\t\d+\tcart\/ann\ttea\n\S+\t\d+\tcart\/ann\tdeleted\n$/);
  expect((await rxraft('history cart/ --from store --since 0')).stdout).toMatch(
    /^\S+\t\d+\tplain\n$/,
  );
  expect(await rxraft('export --deleted --tables cart --from store')).toMatchObject({ code: 2 });
  const { stdout } = await rxraft('export --deleted --prefix cart/ --from store');
  expect(jsonOf(stdout).map(({ key }) => key)).toEqual(['cart/bob', 'cart/ann']);

  const second = keyValueNode(options);
  await second.count();
  const imported = await rxraft('import --missing', Buffer.from(stdout));
  const { entries } = await second.list();
  await second.stop();
  expect([imported.code, entries]).toMatchObject([
    0,
    [{ key: 'cart/' }, { key: 'cart/ann', value: 'tea', expiresAt: expect.any(Number) as number }],
  ]);
});

describe('the folder of a node that has no snapshot yet', () => {
  beforeAll(async () => {
    await runGym('young-app', false, 'members/ann 1', 'members/ann', 'members/bob 2');
    const node = keyValueNode({ ...placeOf('young-store'), id: 'a', nodes: { a: address } });
    await node.put('cart/ann', 'tea');
    await node.delete('cart/ann');
    await node.stop();
  }, 60_000);

  it.each([
    ['app', 'history members/'],
    ['app', 'history members/ --since 1'],
    ['app', 'history members/ann'],
    ['app', 'export --deleted'],
    ['app', 'export --deleted members --since 2020-01-01T00:00Z'],
    ['store', 'history --prefix cart/'],
    ['store', 'history cart/ann --since 2020-01-01T00:00Z'],
    ['store', 'export --deleted'],
  ])('has the same changes as the archive of its %s: %s', async (kind, line) => {
    const { stdout } = await rxraft(`${line} --from young-${kind}`);
    expect(stdout).toContain('deleted');
    const read = await rxraft(`${line} --from young-${kind}-data`);
    expect(read).toMatchObject({ code: 0, stdout });
    expect(read.stderr).not.toContain('Warning');
  });

  it('has no data of a time before its first write', async () => {
    const { code, stderr } = await rxraft('export --at 2020-01-01T00:00Z --from young-app-data');
    expect([code, stderr]).toEqual([1, expect.stringContaining('it is before the first write')]);
  });
});

it('import warns of a migration only for lines that export --deleted has not checked', async () => {
  await runGym('cents', false, 'members/ann 1, members/bob 2', 'members/ann');
  const before = (await rxraft('export --deleted --from cents')).stdout;
  await runGym('cents', true, 'members/dan 400', 'members/bob');
  const since = Number(jsonOf(before)[0]?.deletedAt);
  const after = (await rxraft(`export --deleted --from cents --since ${since}`)).stdout;
  const plain = (await rxraft('export --from cents')).stdout;
  const node = startApp(gymOf(true), { ...placeOf('cents'), listen: address });
  onTestFinished(node.stop);
  await node.command.write([]);
  const warningsOf = async (lines: string) => {
    const { code, stderr } = await rxraft('import --missing', Buffer.from(lines));
    expect(code).toBe(0);
    return stderr.match(/passed the migration toCents.*rehearse/g)?.length ?? 0;
  };
  expect(recordsOf(after)).toBe('members/bob 200');
  expect({
    plain: await warningsOf(plain),
    before: await warningsOf(before),
    after: await warningsOf(after),
    mixed: await warningsOf(after + before + plain),
  }).toEqual({ plain: 1, before: 1, after: 0, mixed: 1 });
});
