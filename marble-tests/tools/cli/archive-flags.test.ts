/** The flags of `start` and `node` for the archive. */
import { resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { days, nodeOptions } from '../../../adapters/tools/cli/serve/node-options.js';

const node = { id: 'a', data: 'data', listen: '127.0.0.1:7101', alone: true } as const;

describe('--archive', () => {
  it.each([
    [{}, undefined],
    [{ archive: 'past' }, { folder: resolve('past') }],
    [
      { archive: 'past', archiveKeepDays: days('0.5') },
      { folder: resolve('past'), keepDays: 0.5 },
    ],
  ])('turns %o into the option', (flags, archive) => {
    expect(nodeOptions({ ...node, ...flags }).archive).toEqual(archive);
  });

  it.each([{ archive: '' }, { archiveKeepDays: 3 }])('needs a folder: %o', (flags) => {
    expect(() => nodeOptions({ ...node, ...flags })).toThrow('--archive: give the folder');
  });

  it.each(['', '0', '0.0', '-1', '7d', '1,5', '0x10', 'NaN'])('refuses %j days', (text) => {
    expect(() => days(text)).toThrow('number of days above 0');
  });
});
