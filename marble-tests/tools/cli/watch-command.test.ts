/** What `rxraft watch` prints. */
import { describe, expect, it } from 'vitest';
import type { WatchAnswer } from '../../../adapters/data/key-value/protocol.js';
import { linesOf } from '../../../adapters/tools/cli/keys/watch-command.js';

const key = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));

const piece = (isLast: boolean, ...names: string[]): WatchAnswer => ({
  type: 'current',
  index: 7,
  isLast,
  values: names.map((name) => ({ key: key(name), value: key('v') })),
});

describe('the lines of current values', () => {
  it('mark in JSON where the values are complete', () => {
    const types = (lines: readonly string[]): string[] =>
      lines.map((line) => (JSON.parse(line) as { type: string }).type);
    expect(types(linesOf(piece(false, 'a', 'b'), true, true))).toEqual([
      ...['compacted', 'current', 'current'],
    ]);
    expect(types(linesOf(piece(true, 'c'), true, false))).toEqual(['current', 'complete']);
    expect(linesOf(piece(true), true, true)).toEqual([
      ...['{"index":7,"type":"compacted"}', '{"index":7,"type":"complete"}'],
    ]);
  });

  it('start with a reason in text', () => {
    expect(linesOf(piece(false, 'a'), false, true)).toEqual([
      '7 older changes were compacted; these are the current values:',
      '7 is a v',
    ]);
    expect(linesOf(piece(true, 'b'), false, false)).toEqual(['7 is b v']);
  });
});
