/** Backup files. Most have a valid checksum, so that their content is read. */
import { createHash } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BackupError, verifyBackup } from '../../../adapters/node/server/backup.js';
import { mutateBytes } from '../mutate.js';
import type { FuzzTarget } from '../target.js';
import { forBytes } from '../target.js';

const path = join(tmpdir(), `rxraft-fuzz-${process.pid}.backup`);
process.on('exit', () => rmSync(path, { force: true }));

const head = {
  format: 'rxraft backup 1',
  cluster: 'x',
  index: 7,
  term: 2,
  time: '2026-01-02T03:04:05.678Z',
};
const pieces = Buffer.from([0, 0, 0, 2, 1, 2, 0, 0, 0, 1, 3]);
const content = Buffer.concat([Buffer.from(`${JSON.stringify(head)}\n`), pieces]);

export const backupsTarget: FuzzTarget<Uint8Array> = {
  ...forBytes,
  name: 'backups',
  weight: 1,
  generate(random) {
    const mutated = mutateBytes(random, content);
    const sealed = random.chance(0.9) ? mutated : content;
    return Buffer.concat([mutated, createHash('sha256').update(sealed).digest()]);
  },
  async run(bytes) {
    writeFileSync(path, bytes);
    try {
      await verifyBackup(path);
      return 'accepted';
    } catch (error) {
      if (error instanceof BackupError) return 'refused';
      throw error;
    }
  },
};
