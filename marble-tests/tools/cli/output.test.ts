/** Exit codes, messages, and text that is safe for a terminal. */
import { describe, expect, it, vi } from 'vitest';
import type { Answer } from '../../../adapters/data/key-value/protocol.js';
import type { Condition } from '../../../adapters/data/store/commands.js';
import { adminOutcome } from '../../../adapters/tools/cli/cluster/cluster-commands.js';
import type { KeyRequest } from '../../../adapters/tools/cli/keys/key-commands.js';
import { keyOutcome } from '../../../adapters/tools/cli/keys/key-commands.js';
import { announceWait } from '../../../adapters/tools/cli/shell/output.js';
import { printable, table } from '../../../adapters/codec/text.js';

const key = Buffer.from('color');
const value = new Uint8Array([0, 255]);
const put = (condition: Condition = null): KeyRequest => ({
  type: 'command',
  command: { type: 'put', key, value, condition },
});

describe('an answer', () => {
  it.each<[Answer, number, string | null]>([
    [{ type: 'done' }, 0, null],
    [{ type: 'value', value }, 0, null],
    [{ type: 'missing' }, 1, 'color: not found'],
    [{ type: 'conflict' }, 1, 'color: the value is different or missing; nothing was changed'],
    [{ type: 'refused', reason: 'noLeader', text: 'no leader' }, 1, 'color: refused: no leader'],
    [
      { type: 'unknown', text: 'lost' },
      3,
      'color: it may or may not have been done: lost. Read the key to find out',
    ],
  ])('%j has an exit code and a message', (answer, exitCode, text) => {
    expect(keyOutcome(put(value), answer)).toEqual({
      exitCode,
      text,
      value: answer.type === 'value' ? value : null,
    });
  });

  it.each<Answer>([
    { type: 'refused', reason: 'noLeader', text: 'no\u001b[2J' },
    { type: 'unknown', text: 'no\u001b[2J' },
  ])('%j is stripped of control characters', (answer) => {
    expect(keyOutcome(put(value), answer).text).toContain('no\\u001b[2J');
  });

  it('that refuses a change is stripped of control characters', () => {
    const answer = { type: 'changeRefused', reason: 'unreachable', text: 'no\u001b[2J' } as const;
    expect(adminOutcome({ type: 'remove', id: 'n1' }, answer)).toMatchObject({
      exitCode: 1,
      text: 'remove n1: no\\u001b[2J',
    });
  });

  it('says that the key exists if it should be absent', () => {
    expect(keyOutcome(put('absent'), { type: 'conflict' }).text).toContain(
      'the key exists already',
    );
  });
});

describe('on a terminal', () => {
  it('a key is whole, with its control characters escaped', () => {
    expect(printable(Buffer.from('a\u001b[2Jb\nc\u202e'))).toBe('"a\\u001b[2Jb\\nc\\u202e"');
    expect(printable(Buffer.alloc(5000, 'x'))).toBe('x'.repeat(5000));
    expect(printable(Buffer.alloc(0))).toBe('(the empty key)');
  });

  it('tables are aligned', () => {
    const rows = [
      ['a', 'bb', 'c'],
      ['aaa', 'b', 'ccc'],
    ];
    expect(table(rows)).toBe('a    bb  c\naaa  b   ccc');
  });
});

it('says what a slow command waits for, only on a terminal, and within its width', () => {
  vi.useFakeTimers();
  const terminal = { isTTY: true, columns: 12, write: vi.fn() };
  announceWait('Waiting for a leader.', terminal);
  announceWait('In a pipe.', { ...terminal, isTTY: false });
  announceWait('Answered at once.', terminal)();
  vi.runAllTimers().useRealTimers();
  expect(terminal.write.mock.calls).toEqual([['Waiting for\na leader.\n']]);
});
