/**
 * The versions of the package that this suite compares.
 *
 * The suite builds each release from git, and checks that:
 *
 * - the data of every release opens: folders, backups, archives, snapshots and IndexedDB databases;
 * - the names, commands, flags and programs in the manual of the baseline still work, and so do its
 *   routes, metrics and frames;
 * - the nodes, clients, pages and rooms of the baseline work beside those of this version, also
 *   during a rolling upgrade under load, and on the way back;
 * - a fast cluster emits the same actions at the same times as on the baseline.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inject } from 'vitest';
import { Run, type RunOptions } from '../clusters/processes/cluster.js';
import { Nodes } from '../clusters/processes/nodes.js';
import { entryPointsOf } from '../entry-points.js';
import { baselineNumber } from './published.js';

export const commandLine = 'dist/adapters/cli/main.js';

export class Version {
  /** The built file of each import, such as `rxraft/client`. */
  readonly entryPoints = new Map<string, string>();
  /** The declarations of each import. */
  readonly declarations = new Map<string, string>();
  /** The built file of the command line. */
  readonly bin: string;

  constructor(
    readonly number: string,
    readonly folder: string,
  ) {
    const { bin } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as {
      bin: { readonly rxraft: string };
    };
    this.bin = join(folder, bin.rxraft);
    for (const { path, target } of entryPointsOf(folder)) {
      // The patterns of 0.7 and 0.8 lead to wrappers for programs of 0.1.
      if (path.includes('*')) continue;
      this.entryPoints.set(`rxraft${path.slice(1)}`, join(folder, target.default));
      this.declarations.set(`rxraft${path.slice(1)}`, join(folder, target.types));
    }
  }

  async import<Module>(name: string): Promise<Module> {
    const file = this.entryPoints.get(name);
    if (file === undefined) throw new Error(`${this.folder} does not export ${name}`);
    return (await import(file)) as Module;
  }

  /** The option that makes a process run this version. */
  runs(program = commandLine): RunOptions {
    return { program: join(this.folder, program) };
  }

  /** Three nodes that take many snapshots. */
  cluster(program = commandLine, flags: readonly string[] = []): Promise<Nodes> {
    return Nodes.start({ ...this.runs(program), flags: ['--snapshot-every', '20', ...flags] });
  }

  start(args: readonly string[], program = commandLine): Run {
    return new Run(args, this.runs(program));
  }

  /** Returns the output of a command. Rejects if it fails. */
  async rxraft(...args: string[]): Promise<string> {
    const run = this.start(args);
    const { code, stdout } = await run.ended;
    if (code !== 0) throw new Error(`rxraft ${args.join(' ')} exits with ${code}: ${run.output}`);
    return stdout.toString();
  }
}

const all = Object.entries(inject('releaseFolders'))
  .map(([number, folder]) => new Version(number, folder))
  .sort((a, b) => a.number.localeCompare(b.number, 'en', { numeric: true }));

export const [first, second] = all as [Version, Version];
/** 0.2 and later: their data opens without `rxraft migrate`. */
export const releases = all.slice(1);
/** 0.3 and later: they also have apps and transactions. */
export const releasesWithApps = all.slice(2);
/** 0.4 and later: they also have tables on disk, patches and edits by operators. */
export const releasesWithFiles = all.slice(3);
/** 0.5 and later: they also have triggers, and count the tries of passwords together. */
export const releasesWithTriggers = all.slice(4);
/** 0.6 and later: they also have the relay, `rxraft hold`, and the alarm for a lost archive. */
export const releasesWithRelay = all.slice(5);
/** 0.7 and later: they also have snapshots by codec, `export --deleted`, and branded errors. */
export const releasesWithStateCodec = all.slice(6);
export const baseline = all.find(({ number }) => number === baselineNumber) as Version;
export const current = new Version('current', fileURLToPath(new URL('../../', import.meta.url)));

/** The baseline and this version, in both orders. */
export const bothWays = [
  { from: baseline, to: current },
  { from: current, to: baseline },
];
