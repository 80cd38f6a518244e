/** A user's library, compiled with `declaration`, must be able to name each type that it infers. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { afterAll, beforeAll, expect, it } from 'vitest';

const root = fileURLToPath(new URL('../../', import.meta.url));

const library = `
import * as recipes from 'rxraft/recipes';
import { observe } from 'rxraft/client';
import { replica } from 'rxraft/replica';
const { jobs, locks, rates, settings, slice, slices, withEffects } = recipes;
export const parts = { jobs, locks, rates, settings, mails: withEffects(rates, () => true) };
export const whole = slices(parts);
export const node = replica({ id: 'a', nodes: {}, folder: '', ...whole });
export const limiter = replica({ id: 'a', nodes: {}, folder: '', ...rates });
export const observed = observe([], whole);
export const part = slice(node, parts, 'rates');
export const spread = [{ ...whole }, { ...node }, { ...part }, { ...part.state['key']! }] as const;
export const live = { ...recipes.liveSettings(slice(node, parts, 'settings'), { size: 1 }) };
export const lease = recipes.rateLease(part, { key: 'k', limit: 1, windowMs: 1 });
`;

/** It imports no other entry point, through which the compiler could find a name. */
const functions =
  'effects liveSettings lock rateLease removeJob runOnce slice slices ' +
  'whileLeader whileLocked withEffects';
const reducers = `
import * as recipes from 'rxraft/recipes';
const { jobs, locks, rates, settings, slices, withEffects } = recipes;
const parts = { jobs, locks, settings, rates: withEffects(rates, () => true) };
export const whole = { ...slices(parts) };
const wrap = <A extends unknown[], R>(call: (...input: A) => R) => (...input: A) => call(...input);
export const reducer = wrap(whole.reducer);
export const methods = (part: recipes.ReplicaPart<recipes.Rates, never, null>) => ({ ...part });
${functions
  .split(' ')
  .map((name) => `export const ${name}Wrapped = wrap(recipes.${name});`)
  .join('\n')}
`;

const model = `
import { cron, defineApp, Refused, table, triggerState } from 'rxraft/app';
import type { ContextOf } from 'rxraft/app';
import { z } from 'zod';
export const Card = z.object({
  rank: z.number().optional(), at: z.date(), tags: z.string().array(),
});
export const tables = {
  roles: table(z.string(), { secret: true }),
  cards: table(Card, { indexes: { byRank: ['rank', 'at'], byTag: [{ each: 'tags' }] } }),
  ranked: table(Card, { defaults: { rank: 0 }, indexes: { byRank: { unique: ['rank'] } } }),
};
export const builder = defineApp({ user: z.object({ id: z.string() }), tables });
export const { app, command, presence, query, task, trigger } = builder;
export const member = ({ db, user }: ContextOf<typeof query>, { board }: { board: string }) => {
  if (db.roles.get(user.id) !== board) throw new Refused('forbidden');
  return { role: 'member' };
};
export const [onBoard, inBoard, atBoard] =
  [command.use(member), query.use(member), presence.use(member)];
export const [internal, shared, logged] = [command.internal, inBoard.shared, query.use(() => {})];
export const maybe = query.use(({ user }) => (user.id ? { isKnown: true } : undefined));
const Board = z.object({ board: z.string() });
export const add = onBoard(Board.extend({ card: Card }), ({ db }, { card }) =>
  db.cards.set('k', card));
export const get = query(z.string().optional(), ({ db }, key = '') => db.ranked.get(key));
export const list = shared(Board, ({ db, page }) => db.cards.byRank(1).page(page));
export const here = atBoard('roles', Board, ({ role }) => role);
export const mail = task(z.string(), async ({ run }) => run(get), { onFailed: internal(() => 1) });
export const nightly = cron('@daily', internal(({ db }) => db.cards.count()));
export const counter = trigger('cards', ({ db }, { key }) => db.roles.delete(key));
export const state = query(({ db }) => triggerState(db, counter));
export const cardsOf = ({ db }: ContextOf<typeof query>) => db.cards;
export const rankedOf = ({ db }: ContextOf<typeof command>) => db.ranked;
export const selectionOf = ({ db }: ContextOf<typeof query>) => db.ranked.byRank(1);
export const grouped = app({ cards: { add, get, list }, here });
export const flat = app({ add, get, list, here, mail, nightly, counter, state });
`;

const login = `
import { organization } from 'better-auth/plugins';
import { defineLogin } from 'rxraft/better-auth';
import { flat } from './model.mjs';
export const login =
  defineLogin({ emailAndPassword: { enabled: true }, plugins: [organization()] });
export const program = login.addTo(flat);
export const { authenticate, database, tables, userById } = login;
export const membersOf = (db: object) => login.tables(db).member;
export const memberOf = (db: object) => login.tables(db).member.get('id');
export const userOf = (db: object) => login.userById(db, 'id');
`;

const server = `
import { startApp } from 'rxraft/app/node';
import { flat, grouped } from './model.mjs';
export const node = startApp(flat);
export const { as, attach, changes$, command, disconnect, query, read, status$ } = node;
export const asAnn = startApp(grouped).as({ id: 'ann' });
export const cards = asAnn.command.cards;
export const card$ = node.changes$('ranked');
export const card = asAnn.query.cards.get();
`;

const page = `
import { connect, optimistic, paged, preload, withRefusals } from 'rxraft/app/client';
import type { flat, grouped } from './model.mjs';
export const api = connect<typeof flat>('/');
export const { command, query, status$ } = api;
export const { cards } = connect<typeof grouped>('/').query;
export const add = optimistic(command.add, () => {});
export const list = paged(query.list, { board: 'b' });
export const loader = async () => ({ list: await preload(query.list, { board: 'b' }) });
export const get = withRefusals(query.get);
`;

const hooks = `
import * as hooks from 'rxraft/react';
import { command, query } from './page.mjs';
export const useCard = () => hooks.useLastValue(hooks.useQuery(query.get, hooks.skip));
export const useLoaded = () => hooks.usePreloadedQuery(undefined, query.list, { board: 'b' });
export const useList = () => ({ ...hooks.usePagedQuery(query.list, { board: 'b' }) });
export const useAdd = () => ({ ...hooks.useCommand(command.add) });
export const useAwaited = () => hooks.useSuspenseQuery(query.get, 'k');
`;

const counter = `{
  initialState: { sum: 0 },
  reducer: ({ sum }: { sum: number }, by: number) => ({ state: { sum: sum + by }, result: sum }),
}`;

const replica = `
import { fromRedux, replica } from 'rxraft/replica';
export const node = replica({ id: 'a', nodes: {}, folder: '', ...${counter} });
export const { dispatch, read, select, state$, status$ } = node;
export const redux = fromRedux((sum: number, by: number) => sum + by, 0);
`;

const client = `
import { client, observe } from 'rxraft/client';
export const { dispatch, dispatch$ } = client<number, number>([]);
export const { select, state$, status$ } = observe([], ${counter});
`;

const room = `
import { map } from 'rxjs';
import { webSocketChannel } from 'rxraft/network/channel';
import { room } from 'rxraft/room';
export const channels = webSocketChannel('ws://relay');
export const room$ = room({ name: 'n', channels, about: { name: 'ann' }, ...${counter} });
export const parts$ = room$.pipe(map((joined) => ({ ...joined })));
`;

const keyValue = `
import { keyValueClient } from 'rxraft/key-value';
export const store = keyValueClient([]);
export const methods = { ...store };
export const values = [store.list(), store.getEntry('k'), store.watch$({ key: 'k' })] as const;
export const done = store.transaction({ operations: [{ get: 'k' }, { list: {} }] });
`;

const keyValueNode = `
import { keyValueNode } from 'rxraft/key-value/node';
export const node = keyValueNode({ id: 'a', nodes: {}, folder: '' });
export const values = [node.list(), node.getEntry('k'), node.watch$({ key: 'k' })] as const;
export const done = node.transaction({ operations: [{ get: 'k' }, { list: {} }] });
export const lease$ = node.lease$({ ttlMs: 1 });
export const { status$ } = node;
`;

const fixtures = `
import { AppCluster, KeyValueCluster, ReplicaCluster } from 'rxraft/testing';
import { flat } from './model.mjs';
export const cluster = new AppCluster(flat);
export const [node, page] = [cluster.node('a'), cluster.connect({ id: 'ann' })];
export const replica = new ReplicaCluster(${counter}).node('a');
export const store = new KeyValueCluster().node('a');
`;

const modules = {
  library,
  reducers,
  model,
  login,
  server,
  page,
  hooks,
  replica,
  client,
  room,
  keyValue,
  keyValueNode,
  fixtures,
};

const folder = mkdtempSync(join(tmpdir(), 'rxraft-exported-'));

beforeAll(() => {
  mkdirSync(join(folder, 'node_modules/rxraft'), { recursive: true });
  for (const name of readdirSync(join(root, 'node_modules'))) {
    symlinkSync(join(root, 'node_modules', name), join(folder, 'node_modules', name));
  }
  for (const name of ['dist', 'package.json']) {
    symlinkSync(join(root, name), join(folder, 'node_modules/rxraft', name));
  }
  for (const [name, text] of Object.entries(modules)) {
    writeFileSync(join(folder, `${name}.mts`), text);
  }
});

afterAll(() => rmSync(folder, { recursive: true }));

/** TypeScript 6 needs more names than 7: it writes a type for each destructured value. */
const options: ts.CompilerOptions = {
  strict: true,
  declaration: true,
  skipLibCheck: true,
  preserveSymlinks: true,
  module: ts.ModuleKind.NodeNext,
  types: [],
};

/** Each module is a program of its own, because the compiler finds names in any loaded file. */
it.each(Object.keys(modules))('the module "%s" can export its values', (name) => {
  const file = join(folder, `${name}.mts`);
  const program = ts.createProgram([file], options);
  const faults = ts.getPreEmitDiagnostics(program, program.getSourceFile(file));
  expect(
    faults.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, ' ')),
  ).toEqual([]);
});
