/** Lists and ids as people type them. */
import { Command } from 'commander';
import { expect, it } from 'vitest';
import { nodeList } from '../../../adapters/tools/cli/shell/client-commands.js';
import { acceptLists } from '../../../adapters/tools/cli/shell/lists.js';
import { adminOutcome } from '../../../adapters/tools/cli/cluster/cluster-commands.js';

it.each([
  [['--nodes', 'a:1, b:2\nc:3,'], { nodes: ['a:1', 'b:2', 'c:3'] }],
  [['--nodes', 'a:1', '--nodes', 'b:2'], { nodes: ['b:2'] }],
  [['--peers', 'a=a:1,', '--peers', 'b b=b:2 c=c:3'], { peers: 'a=a:1,b b=b:2,c=c:3' }],
])('%j means %j', (words, expected) => {
  const command = new Command()
    .option('--nodes <host:port,…>', '', nodeList)
    .option('--peers <id=host:port,…>');
  acceptLists(command);
  expect(command.parse(words, { from: 'user' }).opts()).toEqual(expected);
});

it.each(['001b', '000a', '2028', '2029'])('escapes U+%s in a printed id', (code) => {
  const to = String.fromCharCode(parseInt(code, 16));
  const { text } = adminOutcome({ type: 'transfer', to }, { type: 'membersChanged' });
  expect(text).toBe(`\\u${code} leads`);
});
