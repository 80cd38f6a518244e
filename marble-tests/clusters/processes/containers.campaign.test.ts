/**
 * The examples for Kubernetes and Compose. Each command runs as a process with a host name, an IP
 * address and a DNS, as in a container.
 */
import { randomInt } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { cleanUp, Run, stopAll, temporaryFolder, untilReady } from './cluster.js';

afterEach(cleanUp);

const read = (file: string): string =>
  readFileSync(fileURLToPath(new URL(`../../../${file}`, import.meta.url)), 'utf8');

const manual = read('docs/guides/production.md');
const kubernetes = read('examples/kubernetes.yaml');

/** The command line of the program in each container, by the DNS name of the container. */
type Containers = Readonly<Record<string, readonly string[]>>;

interface StatefulSet {
  readonly kind: 'StatefulSet';
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly serviceName: string;
    readonly replicas: number;
    readonly template: {
      readonly spec: { readonly containers: readonly [{ readonly args: readonly string[] }] };
    };
  };
}

/** The pods are NAME-0.SERVICE, NAME-1.SERVICE, … */
function podsOf(text: string): Containers {
  const objects = parseAllDocuments(text).map((each) => each.toJS() as StatefulSet);
  const { metadata, spec } = objects.find(({ kind }) => kind === 'StatefulSet') as StatefulSet;
  const [container] = spec.template.spec.containers;
  const args = container.args.map((each) => each.replaceAll('$(NAMESPACE)', 'shop'));
  const names = Array.from({ length: spec.replicas }, (_, at) => `${metadata.name}-${at}`);
  return Object.fromEntries(names.map((name) => [`${name}.${spec.serviceName}`, args]));
}

interface Service {
  readonly hostname: string;
  readonly command: string;
  readonly networks: { readonly default: { readonly aliases: readonly string[] } };
}

function servicesOf(text: string): Containers {
  const { services } = parse(text, { merge: true }) as {
    readonly services: Record<string, Service>;
  };
  return Object.fromEntries(
    Object.values(services).map(({ hostname, command, networks }) => {
      expect(networks.default.aliases).toEqual([`${hostname}.rxraft`, 'rxraft']);
      return [`${hostname}.rxraft`, command.split(' ')];
    }),
  );
}

/** The containers of one network. */
class Network {
  private readonly folder = temporaryFolder();
  private readonly hosts = new Map<string, string>();

  /** Starts a container with a new IP address. */
  start(name: string, args: readonly string[]): Run {
    this.hosts.set(name, `127.${randomInt(1, 250)}.${randomInt(250)}.${randomInt(1, 250)}`);
    writeFileSync(this.file, JSON.stringify({ rxraft: this.ipOf(name), ...this.names }));
    return this.run(name, args);
  }

  /** Runs a program in the container. */
  run(name: string, args: readonly string[]): Run {
    const own = args.map((arg) => arg.replace('/data/', `${join(this.folder, name)}/`));
    const NODE_OPTIONS = `--import ${new URL('container.mjs', import.meta.url).href}`;
    const env = { NODE_OPTIONS, CONTAINER_HOSTS: this.file, CONTAINER_NAME: name };
    return new Run(own, { env });
  }

  /** Starts all containers, and waits until they are ready. */
  async startAll(containers: Containers): Promise<Run[]> {
    const runs = Object.entries(containers).map(([name, args]) => this.start(name, args));
    await untilReady(Object.keys(containers).map((name) => `${this.ipOf(name)}:7101`));
    return runs;
  }

  emptyVolume(name: string): void {
    rmSync(join(this.folder, name), { recursive: true });
  }

  private ipOf(name: string): string {
    return this.hosts.get(name) ?? '';
  }

  private get names(): Readonly<Record<string, string>> {
    return Object.fromEntries(this.hosts);
  }

  private get file(): string {
    return join(this.folder, 'hosts.json');
  }
}

it.each([
  ['kubernetes.yaml', podsOf],
  ['compose.yaml', servicesOf],
])('%s starts a cluster, which survives new IP addresses of all nodes', async (file, parsed) => {
  const containers = parsed(read(`examples/${file}`));
  expect(Object.keys(containers)).toEqual([
    'rxraft-0.rxraft',
    'rxraft-1.rxraft',
    'rxraft-2.rxraft',
  ]);
  const [, command = ''] = /^rxraft (node --discover .*)$/m.exec(manual) ?? [];
  for (const args of Object.values(containers)) {
    expect(args.join(' ').replaceAll('=', ' ').split(' --allow-host')[0]).toBe(command);
  }

  const network = new Network();
  const client = (...args: string[]): Run =>
    network.run('client', [...args, '--nodes', 'rxraft:7101']);
  const runs = await network.startAll(containers);
  expect(await client('put', 'color', 'blue').ended).toMatchObject({ code: 0, stderr: '' });
  await stopAll(runs);
  await network.startAll(containers);
  expect((await client('get', 'color').ended).stdout.toString()).toBe('blue');
});

it('a StatefulSet grows and shrinks as its comment says', async () => {
  const containers = podsOf(read('examples/kubernetes.yaml'));
  const network = new Network();
  await network.startAll(containers);
  const [args = []] = Object.values(containers);
  const fourth = network.start('rxraft-3.rxraft', args);
  await fourth.waitForOutput(/listens on/);
  const commands = [...kubernetes.matchAll(/`kubectl exec rxraft-0 -- rxraft (.*?)`/g)];
  expect(commands.map(([, text]) => text?.split(' ')[0])).toEqual(['add', 'remove']);
  for (const [, text = ''] of commands) {
    const all = [...text.split(' '), '--nodes', 'rxraft-0.rxraft:7101'];
    expect((await network.run('client', all).ended).code).toBe(0);
  }
  expect((await fourth.ended).code).toBe(0);
});

it('a StatefulSet is restored from a backup as its comment says', async () => {
  const containers = podsOf(read('examples/kubernetes.yaml'));
  const network = new Network();
  const client = async (...args: string[]): Promise<string> => {
    const all = [...args, '--nodes', 'rxraft-0.rxraft:7101'];
    const { code, stdout, stderr } = await network.run('client', all).ended;
    expect(code, stderr).toBe(0);
    return stdout.toString();
  };
  const runs = await network.startAll(containers);
  const file = join(temporaryFolder(), 'backup');
  await client('put', 'color', 'blue');
  await client('backup', file);
  await stopAll(runs);
  for (const name of Object.keys(containers)) network.emptyVolume(name);

  const [, restore = '', flag = ''] =
    /`rxraft (restore FILE .*?)`[^]*?Add `(.*?)`/.exec(kubernetes) ?? [];
  const restored = network.run('rxraft-0.rxraft', restore.replace('FILE', file).split(' '));
  expect((await restored.ended).code).toBe(0);
  for (const [name, args] of Object.entries(containers)) {
    await network.start(name, [...args, ...flag.split(' ')]).waitForOutput(/listens on/);
  }
  for (const id of ['rxraft-1', 'rxraft-2']) await client('add', id, `${id}.rxraft:7101`);
  expect(await client('get', 'color')).toBe('blue');
  await expect.poll(() => client('status')).toMatch(/^Healthy/);
});
