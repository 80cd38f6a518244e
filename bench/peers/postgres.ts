/** Starts new Postgres servers on loopback. Needs `pg_config` and the programs of its server. */
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, chownSync, existsSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeProcess } from '../cluster/node-process.js';
import { eventually, freeAddresses, nodeProcess } from '../cluster/node-process.js';
import type { Context } from '../part.js';

export interface Postgres {
  readonly name: string;
  readonly url: string;
  stop(): void;
}

/** The programs of Postgres, in the folder of its data and as its user. */
interface Programs {
  readonly run: (program: string, ...args: string[]) => string;
  readonly startServer: (...args: string[]) => NodeProcess;
}

/**
 * Postgres alone, and with two standbys of which one must sync each commit: that is the promise of
 * three nodes. None without `--peers`, or if Postgres is missing. A note then says what to do.
 */
export async function postgresPeers(folder: string, { peers, note }: Context): Promise<Postgres[]> {
  const bin = findPostgres();
  if (!peers || bin === null) {
    note('Postgres is left out: install its server and pg_config, and give --peers.');
    return [];
  }
  const data = mkdtempSync(join(folder, 'postgres'));
  // Postgres refuses to run as root.
  const user = process.getuid?.() === 0 ? { uid: idOf('-u'), gid: idOf('-g') } : undefined;
  if (user) {
    chmodSync(folder, 0o755);
    chownSync(data, user.uid, user.gid);
  }
  const options = { ...user, cwd: data };
  const programs: Programs = {
    run: (program, ...args) =>
      execFileSync(join(bin, program), args, { ...options, encoding: 'utf8' }),
    // `pg_ctl start` would move the server out of the process group that `main.ts` ends.
    startServer: (...args) => nodeProcess(join(bin, 'postgres'), args, options),
  };
  note(programs.run('postgres', '--version').trim());
  const alone = await startPostgres('Postgres', programs, 0);
  try {
    return [alone, await startPostgres('Postgres, two standbys', programs, 2)];
  } catch (error) {
    alone.stop();
    throw error;
  }
}

/** Returns the folder of the server's programs, or null if they are not installed. */
export function findPostgres(): string | null {
  const bin = spawnSync('pg_config', ['--bindir'], { encoding: 'utf8' }).stdout?.trim();
  return bin && existsSync(join(bin, 'initdb')) ? bin : null;
}

async function startPostgres(
  name: string,
  { run, startServer }: Programs,
  standbys: number,
): Promise<Postgres> {
  const [primary = '', ...others] = await freeAddresses(1 + standbys);
  const url = `postgres://postgres@${primary}/postgres`;
  const started: string[] = [];
  const stop = (): void => {
    for (const port of started.splice(0)) run('pg_ctl', '-D', port, '-m', 'immediate', 'stop');
  };
  // The folder of a server is named after its port.
  const start = async (address: string, create: (folder: string) => void): Promise<void> => {
    const { hostname, port } = new URL(`tcp://${address}`);
    create(port);
    const place = ['-h', hostname, '-p', port];
    const server = startServer('-D', port, ...place, '-c', 'unix_socket_directories=');
    await Promise.race([server.ended, eventually(async () => run('pg_isready', ...place), 60_000)]);
    started.push(port);
  };
  try {
    await start(primary, (folder) => run('initdb', '-A', 'trust', '-U', 'postgres', '-D', folder));
    for (const each of others) {
      await start(each, (folder) =>
        run('pg_basebackup', '-d', url, '-c', 'fast', '-R', '-D', folder),
      );
    }
    const synchronous = "ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'";
    if (standbys > 0) run('psql', url, '-c', synchronous, '-c', 'SELECT pg_reload_conf()');
  } catch (error) {
    stop();
    throw error;
  }
  return { name, url, stop };
}

function idOf(flag: '-u' | '-g'): number {
  return Number(execFileSync('id', [flag, 'postgres'], { encoding: 'utf8' }));
}
