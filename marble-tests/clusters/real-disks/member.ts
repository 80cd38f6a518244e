/** A process of `program.mjs`, with its own disk. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { askNode } from '../../../adapters/node/server/ask-node.js';
import { Run } from '../processes/cluster.js';
import type { Image } from './image.js';

const program = fileURLToPath(new URL('program.mjs', import.meta.url));

interface Options {
  readonly kind: string;
  readonly id: string;
  readonly nodes: Readonly<Record<string, string>>;
  /** The address for `call`. */
  readonly control: string;
}

export class Member {
  readonly id: string;
  readonly address: string;
  readonly folder: string;
  /** The fields that have an index, from the next start on. */
  indexed: readonly ('x' | 'y' | 'z')[];
  run!: Run;

  constructor(
    readonly image: Image,
    private readonly options: Options,
  ) {
    this.id = options.id;
    this.address = options.nodes[this.id] as string;
    this.folder = join(image.path, 'data');
    this.indexed = options.kind === 'app' ? ['x', 'y'] : [];
    this.start();
  }

  start(): void {
    const { options, folder, indexed } = this;
    this.run = new Run([JSON.stringify({ ...options, folder, indexed })], { program });
  }

  async kill(): Promise<void> {
    await this.run.stop();
  }

  hasFile(name: RegExp): boolean {
    return existsSync(this.folder) && readdirSync(this.folder).some((each) => name.test(each));
  }

  snapshot(): Promise<unknown> {
    return askNode(this.address, { type: 'snapshot' }, 60_000);
  }

  async call<T>(method: 'write' | 'has' | 'rows' | 'index', argument: unknown = null): Promise<T> {
    const reply = await fetch(`http://${this.options.control}/${method}`, {
      method: 'POST',
      headers: { connection: 'close' },
      body: JSON.stringify(argument),
    });
    if (!reply.ok) throw new Error(`${method} on ${this.id}: ${await reply.text()}`);
    return (await reply.json()) as T;
  }
}
