/** Compiles the programs of docs/guides/reducers.md and key-value.md, and runs the former. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { filter, firstValueFrom, type Observable } from 'rxjs';
import { afterAll, expect, it } from 'vitest';
import { makeCertificates } from '../../../adapters/tools/cli/cluster/certs-command.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { connect } from '../../../adapters/node/server/node-connection.js';
import { replica } from '../../../adapters/node/reducer/replica.js';
import { freeAddresses } from '../../free-addresses.js';
import { Snippets } from '../../snippets.js';
import { cleanUp, Run, temporaryFolder } from './cluster.js';

const pages = ['reducers', 'key-value'];
const guide = new Snippets(
  pages.map((page) => `docs/guides/${page}.md`),
  'guide',
);
const [shopText = '', usersText = '', deployText = '', ...later] = guide.programs;
const [officeText = '', clientText = '', secureText = ''] = later;

type Start<Node> = (id: string, nodes: Record<string, string>, folder: string) => Node;
interface Order {
  readonly item: string;
  readonly count: number;
}
interface Shop {
  readonly dispatch: (order: Order) => Promise<string>;
  readonly stop: () => Promise<void>;
}

afterAll(async () => {
  guide.remove();
  await cleanUp();
});

it('has nine programs that compile', () => {
  expect(guide.programs).toHaveLength(9);
  expect(guide.compileErrors()).toEqual([]);
});

it('runs the shop, its client and its observer', async () => {
  const { openShop, buy, reducer } = await guide.start<{
    readonly openShop: Start<Shop>;
    readonly buy: (shop: Shop, order: Order) => Promise<string>;
    readonly reducer: unknown;
  }>(shopText, 'shop');
  const { connect } = await guide.start<{
    readonly connect: (
      urls: readonly string[],
      reducer: unknown,
    ) => Shop & { readonly state$: Observable<unknown>; readonly close: () => void };
  }>(clientText, 'client');
  const [address = ''] = await freeAddresses(1);
  const shop = openShop('a', { a: address }, temporaryFolder());
  expect(await buy(shop, { item: 'tea', count: 2 })).toBe('sold');
  const { dispatch, state$, close } = connect([address], reducer);
  expect(await dispatch({ item: 'tea', count: 2 })).toBe('sold out');
  expect(await dispatch({ item: 'tea', count: 1 })).toBe('sold');
  expect(await firstValueFrom(state$)).toEqual({ tea: 0 });
  close();
  await shop.stop();
});

it('connects a client with a certificate', async () => {
  const { secureClient } = await guide.start<{
    readonly secureClient: (
      nodes: readonly string[],
      folder: string,
    ) => {
      readonly dispatch: (by: number) => Promise<number>;
      readonly close: () => void;
    };
  }>(secureText, 'secure');
  const [address = ''] = await freeAddresses(1);
  const folder = temporaryFolder();
  await makeCertificates(folder, { peers: `a=${address}`, client: ['web=write'], days: 1 });
  const reducer = (sum: number, by: number) => ({ state: sum + by, result: sum + by });
  const counter = replica({
    id: 'a',
    nodes: { a: address },
    folder: join(folder, 'data'),
    certs: join(folder, 'a'),
    reducer,
    initialState: 40,
  });
  const { dispatch, close } = secureClient([address], join(folder, 'web'));
  expect(await dispatch(2)).toBe(42);
  close();
  await counter.stop();
});

it('compares and deploys a new reducer for the shop, whose old commands keep their outcome', async () => {
  interface VersionedShop extends Shop {
    readonly status$: Observable<{ readonly version: number }>;
    readonly state: unknown;
  }
  type Program = Readonly<Record<'openShop', Start<VersionedShop>>>;
  const [old, next] = await Promise.all([
    guide.start<Program>(shopText, 'deploy-1'),
    guide.start<Program>(deployText, 'deploy-2'),
  ]);
  const [address = ''] = await freeAddresses(1);
  const folder = temporaryFolder();
  const data = join(folder, 'data', 'a');
  const before = old.openShop('a', { a: address }, data);
  expect(await before.dispatch({ item: 'tea', count: 1 })).toBe('sold');
  expect(await before.dispatch({ item: 'tea', count: 4 })).toBe('sold out');
  await before.stop();

  const shown = /\$ cp -r data\/a copy\n[\s\S]*?(?= *```)/.exec(guide.text)?.[0] ?? '';
  const [copy = '', command = '', ...output] = shown.split('\n').map((line) => line.trim());
  execFileSync('sh', ['-c', copy.slice(2)], { cwd: folder });
  const args = command.replace('./shop.js', guide.compile(deployText, 'shop')).split(' ').slice(2);
  const compared = await new Run(args, { folder }).ended;
  // A node logs entries of its own between the commands. rehearsal.test.ts checks the index.
  const plain = (text: string) => text.replace(/^ +/gm, '').replace(/entry \d+/, 'entry N');
  expect(plain(compared.stdout.toString())).toBe(plain(output.join('\n')));
  expect(compared.code).toBe(1);

  const shop = next.openShop('a', { a: address }, data);
  await firstValueFrom(shop.status$.pipe(filter(({ version }) => version === 2)));
  expect(shop.state).toEqual({ stock: { tea: 2 }, sold: 0 });
  expect(await shop.dispatch({ item: 'tea', count: 3 })).toBe('only 2 left');
  await shop.stop();
});

it('keeps the users through a snapshot and a restart', async () => {
  interface Users extends Pick<Shop, 'stop'> {
    readonly dispatch: (user: { readonly id: string; readonly name: string }) => Promise<string>;
    readonly read: <Part>(
      selector: (users: ReadonlyMap<string, { readonly name: string }>) => Part,
    ) => Promise<Part>;
  }
  const { openUsers } = await guide.start<{ readonly openUsers: Start<Users> }>(usersText, 'users');
  const [address = ''] = await freeAddresses(1);
  const folder = temporaryFolder();
  const users = openUsers('a', { a: address }, folder);
  expect(await users.dispatch({ id: 'u1', name: 'Ada' })).toBe('u1');
  const connection = await connect(address, nodeProtocol());
  expect(await connection.ask({ type: 'snapshot' })).toMatchObject({ type: 'snapshotTaken' });
  connection.close();
  await users.stop();
  const again = openUsers('a', { a: address }, folder);
  expect(await again.read((all) => all.get('u1')?.name)).toBe('Ada');
  await again.stop();
});

it('runs all recipes in one replica', async () => {
  interface Office extends Readonly<Record<'bot$' | 'report$' | 'printer$', Observable<string>>> {
    readonly pageSize$: Observable<number>;
    readonly setPageSize: (size: number) => Promise<number>;
    readonly stop: () => Promise<void>;
  }
  const { office } = await guide.start<{ readonly office: Start<Office> }>(officeText, 'office');
  const [address = ''] = await freeAddresses(1);
  const { bot$, report$, printer$, pageSize$, ...node } = office(
    'a',
    { a: address },
    temporaryFolder(),
  );
  expect(await firstValueFrom(bot$)).toBe('the bot runs in term 1');
  expect(await firstValueFrom(report$)).toMatch(/^report \d+$/);
  expect(await firstValueFrom(printer$)).toMatch(/^token \d+$/);
  expect(await firstValueFrom(pageSize$)).toBe(20);
  await node.setPageSize(50);
  expect(await firstValueFrom(pageSize$)).toBe(50);
  await node.stop();
});
