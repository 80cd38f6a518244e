import { expect, it } from 'vitest';
import { abilities, lacking } from '../../../adapters/node/replica/formats.js';
import type { NodeStatus } from '../../../adapters/node/replica/node-status.js';

it('a member that does not answer holds a new format back, as an older member does', () => {
  const members = new Map([
    ['new', { logFormat: 5 } as NodeStatus],
    ['old', { logFormat: 4 } as NodeStatus],
    ['down', null],
  ]);
  expect(lacking(members, abilities.logFormat(5))).toEqual(['old', 'down']);
});
