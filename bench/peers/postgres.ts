/** Starts new Postgres servers on loopback. Needs `pg_config` and the programs of its server. */
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, chownSync, existsSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { freeAddresses } from '../cluster/node-process.js';
import type { Context } from '../part.js';

export interface Postgres {
  readonly name: string;
  readonly url: string;
  stop(): void;
}

type Run = (program: string, ...args: string[]) => string;

/**
 * Postgres alone, and with two standbys of which one must sync each commit: that is the promise of
 * three nodes. None without `--peers`, or if Postgres is missing. A note then says what to do.
 */
export async function postgresPeers(folder: string, { peers, note }: Context): Promise<Postgres[]> {
  const programs = spawnSync('pg_config', ['--bindir'], { encoding: 'utf8' }).stdout?.trim();
  if (!peers || !programs || !existsSync(join(programs, 'initdb'))) {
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
  const run: Run = (program, ...args) =>
    execFileSync(join(programs, program), args, { ...user, cwd: data, encoding: 'utf8' });
  note(run('postgres', '--version').trim());
  const alone = await startPostgres('Postgres', run, 0);
  try {
    return [alone, await startPostgres('Postgres, two standbys', run, 2)];
  } catch (error) {
    alone.stop();
    throw error;
  }
}

async function startPostgres(name: string, run: Run, standbys: number): Promise<Postgres> {
  const [primary = '', ...others] = await freeAddresses(1 + standbys);
  const url = `postgres://postgres@${primary}/postgres`;
  const started: string[] = [];
  const stop = (): void => {
    for (const port of started.splice(0)) run('pg_ctl', '-D', port, '-m', 'immediate', 'stop');
  };
  // The folder of a server is named after its port.
  const start = (address: string, create: (folder: string) => void): void => {
    const { hostname, port } = new URL(`tcp://${address}`);
    create(port);
    const options = `-h ${hostname} -p ${port} -c unix_socket_directories=`;
    run('pg_ctl', '-D', port, '-l', `${port}.log`, '-o', options, 'start');
    started.push(port);
  };
  try {
    start(primary, (folder) => run('initdb', '-A', 'trust', '-U', 'postgres', '-D', folder));
    for (const each of others) {
      start(each, (folder) => run('pg_basebackup', '-d', url, '-c', 'fast', '-R', '-D', folder));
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
