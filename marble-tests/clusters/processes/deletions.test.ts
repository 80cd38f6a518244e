/** `history` of a table, and `export` with `--deleted` and `--tables`, on real archives. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { concatMap, firstValueFrom } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defineApp, migration, table } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { freeAddresses } from '../../free-addresses.js';
import { inCampaign } from '../../search.js';
import { cleanUp, Run, temporaryFolder, until } from './cluster.js';

const folder = temporaryFolder();
const [address = ''] = await freeAddresses(1);
const env = { RXRAFT_NODES: address, TMPDIR: temporaryFolder() };
const entryPoint = new URL('../../../dist/bundles/library/app.js', import.meta.url).href;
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

    const outputOf = async (line: string) => {
      const file = `out-${readdirSync(folder).length}.db`;
      const { code, stdout, stderr } = await rxraft(line.replace('DB', file));
      const text = line.includes('DB') ? readFileSync(join(folder, file), 'latin1') : stdout;
      return { code, text, stderr };
    };

    it.each([
      'export',
      'export --from gym',
      'export --deleted --from gym',
      'export --raw',
      'export --sqlite DB',
      'export --raw --sqlite DB',
      'history --all --from gym',
      ...inCampaign(
        'export --raw --from gym',
        'export --raw --deleted --from gym',
        'export --sqlite DB --from gym',
        'history --all --raw --from gym',
      ),
    ])('rxraft %s has the secret table only with --secrets', async (line) => {
      const { code, text, stderr } = await outputOf(line);
      expect([code, text.includes('members'), text.includes('tokens')]).toEqual([0, true, false]);
      expect(text).not.toContain('$requests');
      expect(stderr).toMatch(/Left out the secret tables .*tokens.* --secrets/);
      if (!/--raw|history/.test(line)) expect(stderr).not.toContain('$timers');
      const all = await outputOf(`${line} --secrets`);
      expect(all.text).toContain('tokens');
      expect(all.stderr).not.toContain('Left out');
    });

    it.each(['export --prefix tok', 'list --json'])('rxraft %s leaves it out', async (line) => {
      const { text, stderr } = await outputOf(line);
      expect(text).not.toContain('tokens');
      expect(stderr).toContain('Left out the secret tables tokens.');
    });

    it.each([
      'export tokens',
      'export --sqlite DB --from gym --tables members,tokens',
      'rehearse --app gym.mjs --from gym --export tokens',
    ])('rxraft %s has the secret table that it names', async (line) => {
      const { code, text, stderr } = await outputOf(line);
      expect([code, text.includes('tokens')]).toEqual([0, true]);
      expect(stderr).not.toContain('Left out');
    });

    it.each(['member', 'auth.sesion', 'member out.jsonl', '--sqlite out.db member'])(
      'rxraft export %s refuses the unknown table, and writes no file',
      async (words) => {
        const before = readdirSync(folder);
        const { code, stderr } = await rxraft(`export ${words}`);
        expect([code, readdirSync(folder)]).toEqual([1, before]);
        expect(stderr).toContain('there is no table');
      },
    );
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

it('an export of the past leaves out a table that has become secret since', async () => {
  for (const secret of [false, true]) {
    const tables = { keys: table(z.int(), { secret }) };
    const { app, command } = defineApp({ user: z.string(), tables });
    const write = command.internal(({ db }) => db.keys.set('a', Number(secret)));
    const node = startApp(app({ write }), { ...placeOf('later'), listen: address });
    await node.command.write();
    await node.stop();
  }
  const [first] = jsonOf((await rxraft('history keys/a --json --from later')).stdout);
  const line = `export --from later --at ${Number(first?.revision)}`;
  expect(await rxraft(line)).toMatchObject({ code: 0, stdout: '' });
  expect(recordsOf((await rxraft(`${line} --secrets`)).stdout)).toBe('keys/a 0');
});

describe('a table whose euros a migration has converted to cents', () => {
  const old = { plain: '', deleted: '', since: 0 };
  const load = (flags: string, lines: string) => rxraft(`import${flags}`, Buffer.from(lines));

  beforeAll(async () => {
    await runGym('cents', false, 'members/ann 1, members/bob 2, bookings/a 1', 'members/ann');
    old.plain = (await rxraft('export --from cents')).stdout;
    old.deleted = (await rxraft('export --deleted --from cents')).stdout;
    old.since = Number(jsonOf(old.deleted)[0]?.deletedAt);
    await runGym('cents', true, 'members/dan 400', 'members/bob, bookings/a');
    const node = startApp(gymOf(true), { ...placeOf('cents'), listen: address });
    await node.command.write([]);
    return () => node.stop();
  }, 120_000);

  it.each([
    'export members',
    'export members --from cents',
    'export members --deleted --from cents --since SINCE',
    'list members/ --json',
  ])('rxraft %s names the migration, and its lines are imported', async (line) => {
    const { stdout } = await rxraft(line.replace('SINCE', String(old.since)));
    expect(new Set(jsonOf(stdout).map(({ migrated }) => migrated))).toEqual(new Set(['toCents']));
    expect(await load(' --missing', stdout)).toMatchObject({ code: 0 });
  });

  it.each(['members/bob', '--prefix members/b'])(
    'history %s names it from then on',
    async (key) => {
      const lines = jsonOf((await rxraft(`history ${key} --json --from cents`)).stdout);
      expect(lines.slice(0, 2).map(({ record, migrated }) => [record, migrated])).toEqual([
        [2, undefined],
        [200, 'toCents'],
      ]);
    },
  );

  it('import refuses an older file before it writes the lines of any table', async () => {
    writeFileSync(join(folder, 'old.jsonl'), old.plain);
    const { code, stderr } = await rxraft('import old.jsonl --missing');
    expect([code, (await rxraft('list bookings/')).stdout]).toEqual([1, '']);
    expect(stderr).toMatch(/line 2: .* --migrated members=toCents\nNothing is imported/);
    expect((await load('', old.deleted)).stderr).toContain(
      `--at ${old.since - 1} --export members`,
    );
  });

  it('--migrated vouches only for the lines that name no migration', async () => {
    const line = (migrated?: string) => JSON.stringify({ key: 'eve', record: 500, migrated });
    const flags = ' members --migrated members=toCents';
    expect((await load(flags, line('toYen'))).stderr).toContain('has passed the migration toYen');
    expect((await load(' bookings', line('toYen'))).stderr).toContain('which the app lacks');
    expect(await load(flags, line())).toMatchObject({ code: 0 });
  });
});
