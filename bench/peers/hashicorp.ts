/** Builds the node of hashicorp/raft in `hashicorp/main.go`. Needs Go. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Setup } from '../libraries/cluster.js';
import type { Context } from '../part.js';

/** The sources, relative to `dist/bench/peers`. */
const sources = fileURLToPath(new URL('../../../bench/peers/hashicorp/', import.meta.url));

/** None without `--peers`, or if Go is missing. A note then says what to install. */
export function hashicorpSetups(folder: string, { peers, progress, note }: Context): Setup[] {
  if (!peers) return [];
  if (spawnSync('go', ['version']).status !== 0) {
    note('hashicorp/raft is left out: install Go (https://go.dev/dl) to build it.');
    return [];
  }
  progress('building hashicorp/raft');
  const program = join(folder, 'hashicorp');
  const built = spawnSync('go', ['build', '-o', program, '.'], { cwd: sources, stdio: 'inherit' });
  if (built.status !== 0) {
    note('hashicorp/raft is left out: Go could not build it. See the error above.');
    return [];
  }
  // The number is MaxAppendEntries: 64 is its default, and 1024 the most that the library allows.
  return [
    { name: 'hashicorp/raft, BoltDB, 1024', command: [program, 'bolt', '1024'], isRival: true },
    { name: 'hashicorp/raft, raft-wal, 64', command: [program, 'wal', '64'], isRival: true },
    { name: 'hashicorp/raft, raft-wal, 1024', command: [program, 'wal', '1024'], isRival: true },
  ];
}
