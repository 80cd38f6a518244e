/** Runs the steps of "Erase a person" in docs/guides/recovery.md, on real processes. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, afterEach, expect, it } from 'vitest';
import { freeAddresses } from '../../free-addresses.js';
import { Snippets } from '../../snippets.js';
import { cleanUp, program, Run, stopAll, temporaryFolder, until, untilReady } from './cluster.js';

const ann = 'ann@example.com';
const findNote = 'find /var/lib -name "archived-*"';

/** After `hurry`, the ten minutes and the hour by which results expire take 100 ms. */
const clockModule = `let isHurried = false;
  export const hurry = () => (isHurried = true);
  const realTimeout = setTimeout;
  globalThis.setTimeout = (run, ms, ...rest) => {
    if (ms !== 600_000 && ms !== 3_600_000) return realTimeout(run, ms, ...rest);
    const poll = setInterval(() => isHurried && (clearInterval(poll), run(...rest)), 100);
    return poll;
  };`;

/** Each line of its input names a function to run. */
const nodeProgram = `import { hurry } from './clock.js';
  import { createInterface } from 'node:readline';
  import { betterAuth } from 'better-auth';
  import { defineApp, Refused, table } from 'rxraft/app';
  import { startApp } from 'rxraft/app/node';
  import { defineLogin } from 'rxraft/better-auth';
  import { keyValueNode } from 'rxraft/key-value/node';
  import { replica } from 'rxraft/replica';
  import { z } from 'zod';
  const { kind, ...options } = JSON.parse(process.argv[2]);
  const ann = '${ann}';
  const people = [ann, ...Array.from({ length: 300 }, (_, at) => 'a' + at.toString(36) + '@b.org')];

  function app() {
    const Customer = z.object({ email: z.string(), notes: z.string() });
    const tables = {
      customers: table(Customer, { indexes: { byEmail: { unique: ['email'] } } }),
      mailing: table(z.string()),
    };
    const user = z.object({ id: z.string() });
    const { app, command, task, trigger } = defineApp({ user, tables });
    const generateId = ({ model }) => (model === 'user' ? 'u7' : crypto.randomUUID());
    const login = defineLogin({
      secret: 'a secret that only this test uses, 0123456789',
      baseURL: 'http://127.0.0.1',
      emailAndPassword: { enabled: true },
      advanced: { database: { generateId } },
    });
    const node = startApp(login.addTo(app({
      onCustomer: trigger('customers', ({ db }, { key, after }) =>
        after ? db.mailing.set(key, after.email) : db.mailing.delete(key)),
      signUp: command(z.string(), ({ db, schedule }, email) => {
        db.customers.set(email, { email, notes: email.repeat(email === ann ? 500 : 5) });
        const key = email;
        if (key === ann || key === people[1]) schedule({ key, afterMs: 1e9 }, 'remind', email);
        if (key === ann) for (const name of ['greet', 'bounce']) schedule({ key }, name, email);
        return email;
      }),
      refuse: command(z.string(), (_, email) => { throw new Refused('no', email); }),
      remind: command.internal(z.string(), () => {}),
      greet: task(z.string(), async () => {}),
      bounce: task(z.string(), async (_, email) => { throw new Error(email); }, { attempts: 1 }),
    })), options);
    const fill = async () => {
      await Promise.all(people.map((id) => node.as({ id }).command.signUp(id)));
      await node.as({ id: ann }, { requestId: ann }).command.refuse(ann).catch(() => {});
      const auth = betterAuth({ ...login.options, database: login.database(node) });
      await auth.api.signUpEmail({ body: { email: ann, name: ann, password: 'long enough' } });
      await node.disconnect({ id: ann });
    };
    return { node, fill, write: () => node.as({ id: 'late' }).command.signUp('late') };
  }

  function store() {
    const node = keyValueNode(options);
    node.watch$({ prefix: 'customers/' }).subscribe({ error: () => {} });
    const fill = async () => {
      await Promise.all(people.map((id) => node.put('customers/' + id, id.repeat(50))));
      const key = 'customers/' + ann;
      await node.transaction({ operations: [{ put: key, value: ann, ttlMs: 1e9 }, { get: key }] });
    };
    return { node, fill, write: () => node.put('late', 'late') };
  }

  function reducer() {
    const node = replica({
      ...options,
      initialState: [],
      reducer: (all, { add, remove }) =>
        ({ state: add ? [...all, add] : all.filter((id) => id !== remove), result: add ?? remove }),
    });
    return {
      node,
      fill: () => Promise.all(people.map((add) => node.dispatch({ add }))),
      erase: () => node.dispatch({ remove: ann }, { requestId: ann }),
      write: () => node.dispatch({ add: 'late' }),
      print: async () => console.log('state', JSON.stringify(await node.read((all) => all))),
    };
  }

  const { node, ...acts } = { app, store, reducer }[kind]();
  process.on('SIGTERM', () => node.stop().then(() => process.exit()));
  await node.started;
  for await (const line of createInterface({ input: process.stdin })) {
    const [name] = line.split(' ');
    await { ...acts, hurry }[name]();
    console.log('done', line);
  }`;

type Kind = 'app' | 'store' | 'reducer';

/** A machine has one node, and its own `/var` and `/backup`. */
class Machine {
  readonly root = temporaryFolder();
  run: Run | undefined;
  private acts = 0;

  constructor(
    private readonly file: string,
    readonly address: string,
    readonly options: { readonly nodes: Record<string, string> } & Record<string, unknown>,
  ) {}

  start(): void {
    const { file: program, root: folder } = this;
    this.run = new Run([JSON.stringify(this.options)], { program, folder, input: 'open' });
  }

  async act(name: string): Promise<void> {
    const line = `${name} ${(this.acts += 1)}`;
    this.run?.process.stdin.write(`${line}\n`);
    await this.run?.waitForOutput(new RegExp(`done ${line}\n`));
  }

  /** Runs a block of the page. `grep` may find nothing. */
  async sh(block = 'false'): Promise<string> {
    let output = '';
    for (const line of block.trim().split('\n')) {
      const [, verb] = /^systemctl (\w+) shop$/.exec(line) ?? [];
      if (verb === undefined) output += await this.bash(line);
      if (verb === 'stop' || verb === 'restart') await stopAll([this.run as Run]);
      if (verb === 'start' || verb === 'restart') {
        this.start();
        await untilReady([this.address]);
      }
    }
    return output;
  }

  /** Searches each byte of each file, without the commands of the page. */
  filesWithAnn(path: string): string[] {
    const folder = join(this.root, path);
    return readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => {
      const file = join(folder, name);
      return (
        statSync(file, { throwIfNoEntry: false })?.isFile() && readFileSync(file).includes(ann)
      );
    });
  }

  private async bash(line: string): Promise<string> {
    const script = `set -eo pipefail
      mkdir -p backup
      rxraft() { "${process.execPath}" "${program}" "$@"; }
      grep() { command grep "$@" || [ $? = 1 ]; }
      ${line.replaceAll(/\/(backup|var)\//g, '$1/')}`;
    const env = { ...process.env, RXRAFT_NODES: Object.values(this.options.nodes).join() };
    return (await promisify(execFile)('bash', ['-c', script], { cwd: this.root, env })).stdout;
  }
}

/** Defines a test for each kind of node, with one node and with three. */
export function testErasure(kinds: readonly Kind[], more: { readonly onDisk?: true }): void {
  const snippets = new Snippets('docs/guides/recovery.md', `erasure-guide-${more.onDisk ?? false}`);
  snippets.compile(clockModule, 'clock');
  const file = snippets.compile(nodeProgram, 'node');
  const section = snippets.text.split('\n## ').find((text) => text.startsWith('Erase a')) ?? '';
  const blocks = Array.from(section.matchAll(/```sh\n([^`]*)/g), ([, block = '']) => block);
  const [deleteData = '', search, snapshot, restart, empty, ...rest] = blocks;
  const [restore = '', removeOld, check, clearArchive, endAlarm] = rest;
  afterEach(cleanUp);
  afterAll(() => snippets.remove());

  async function open(kind: Kind, count: number): Promise<Machine[]> {
    const addresses = await freeAddresses(count);
    const nodes = Object.fromEntries(addresses.map((address, at) => ['abc'.charAt(at), address]));
    const archive = kind === 'reducer' ? undefined : { folder: 'backup/shop' };
    const options = { kind, nodes, folder: 'var/lib/shop', timeoutMs: 60_000, archive, ...more };
    const machines = Object.entries(nodes).map(
      ([id, address]) => new Machine(file, address, { ...options, id }),
    );
    for (const each of machines) each.start();
    await untilReady(addresses);
    return machines;
  }

  async function erase(kind: Kind, first: Machine): Promise<void> {
    if (kind === 'reducer') return first.act('erase');
    if (kind === 'store') {
      await first.sh(deleteData.split('\n')[0]);
      return;
    }
    const timers = () => first.sh("rxraft list '$timers/' --values");
    await until('the tasks have ended', async () =>
      /^(?![^]*greet)[^]*failed/.test(await timers()),
    );
    expect(await first.sh(deleteData)).toContain(`bounce/${ann}`);
    await first.sh(`rxraft cancel bounce/${ann}`);
  }

  async function linesInBackup(machine: Machine): Promise<number> {
    return Number((await machine.sh(search)).trim().split('\n').at(-1));
  }

  async function dataOf(kind: Kind, machine: Machine): Promise<string> {
    if (kind === 'reducer') {
      await machine.act('print');
      return machine.run?.output.match(/^state .*/gm)?.at(-1) ?? '';
    }
    const timers = kind === 'app' ? "\nrxraft export '$timers'" : '';
    return machine.sh(`rxraft export --secrets${timers}`);
  }

  async function replaceOnly(kind: Kind, only: Machine): Promise<void> {
    const fromBackup = restore.replace('/var/lib/shop ', '/backup/last ');
    await only.sh(kind === 'reducer' ? `rxraft backup /backup/last\n${fromBackup}` : restore);
    Object.assign(only.options, { folder: 'var/lib/shop2', cluster: 'shop2' });
    await only.sh(`systemctl start shop\n${removeOld}`);
  }

  const rows = kinds.flatMap((kind) => [1, 3].map((count) => [kind, count] as const));
  it.each(rows)(
    'erases a person from: %s, %i node(s)',
    { timeout: 300_000 },
    async (kind, count) => {
      const machines = await open(kind, count);
      const first = machines[0] as Machine;
      await first.act('fill');
      await first.sh(snapshot);
      await erase(kind, first);
      expect(await linesInBackup(first)).toBeGreaterThan(0);
      for (const each of machines) await each.act('hurry');
      await until('a backup is clean', async () => (await linesInBackup(first)) === 0);
      await first.act('write');
      const data = await dataOf(kind, first);
      expect(new Set(data.match(/\ba\w{1,2}@b\.org|late/g)).size).toBe(301);
      for (const each of machines) expect(await each.sh(check)).not.toBe('');

      if (count === 1) await replaceOnly(kind, first);
      else {
        await first.sh(snapshot);
        for (const each of machines) await each.sh(restart);
        for (const each of machines) await each.sh(empty);
      }
      for (const each of machines) {
        expect([await each.sh(check), each.filesWithAnn('var')]).toEqual(['', []]);
      }
      expect([await linesInBackup(first), await dataOf(kind, first)]).toEqual([0, data]);
      if (kind === 'reducer') return;

      const alarms = async () => {
        const { verdict } = JSON.parse(await first.sh('rxraft status --json')) as {
          verdict: string;
        };
        return verdict.match(/has not found its earlier archive/g)?.length ?? 0;
      };
      expect(await alarms()).toBe(0);
      for (const each of machines) {
        expect(each.filesWithAnn('backup/shop')).not.toEqual([]);
        await until('the node has archived', async () => (await each.sh(findNote)) !== '');
        await each.sh(clearArchive);
      }
      await until('each node has the alarm', async () => (await alarms()) === count);
      for (const each of machines) await each.sh(endAlarm);
      await until('the alarms have ended', async () => (await alarms()) === 0);
      await stopAll(machines.map(({ run }) => run as Run));
      expect(machines.flatMap((each) => each.filesWithAnn('.'))).toEqual([]);
    },
  );
}
