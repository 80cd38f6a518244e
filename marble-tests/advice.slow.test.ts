/** A message advises only what its kind of node has. It reads all texts of a program's bundle. */
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { expect, it } from 'vitest';
import { entryPointsOf } from './entry-points.js';

const root = fileURLToPath(new URL('..', import.meta.url));
const sources = new Map(entryPointsOf(root).map(({ path, source }) => [path, `./${source}`]));

/** The code of these exports, without comments, and with the parts of each text joined. */
async function codeOf(imports: Readonly<Record<string, string>>): Promise<string> {
  const lines = Object.entries(imports).map(
    ([path, names]) => `export ${names} from '${sources.get(path) ?? path}';`,
  );
  const { outputFiles } = await build({
    stdin: { contents: lines.join('\n'), resolveDir: root },
    bundle: true,
    minify: true,
    write: false,
    format: 'esm',
    platform: 'node',
    packages: 'external',
  });
  return outputFiles.map(({ text }) => text).join('');
}

function found(code: string, pattern: RegExp): string[] {
  return [...new Set(code.match(pattern))].sort();
}

const names =
  'add backup certs export login migrate node recover relay remove restore resync snapshot ' +
  'status transfer verify';
const commands = new RegExp(`rxraft (${names.replaceAll(' ', '|')})\\b`, 'g');

/** A flag of the command line that does not name the option of a program beside it. */
const bareFlags = /--(alone|certs|election-timeout-ms|join|listen|on-disk|peers)(?![\w-]| \()/g;

/** Without `seedStore`, which names `rxraft recover` for the folder of a `replica`. */
const adapters = {
  '.': '*',
  './state-machine': '*',
  './codec': '*',
  './storage/memory': '*',
  './storage/disk': '*',
  './network/memory': '*',
  './network/websocket': '*',
  './network/channel': '{ channelNetwork, broadcastChannel, subjectChannel }',
};

it.each([
  ['loop', adapters],
  ['customReplica', { ...adapters, './replica/custom': '{ customReplica }' }],
])('%s is told of no relay, and only of commands that need no node', async (_, imports) => {
  const code = await codeOf(imports);
  expect(found(code, commands).filter((each) => !/certs|migrate/.test(each))).toEqual([]);
  expect(found(code, bareFlags)).toEqual([]);
  expect(found(code, /\w+ relay\b/g)).toEqual([]);
});

it('webSocketChannel names its relay', async () => {
  expect(await codeOf({ './network/channel': '{ webSocketChannel }' })).toContain('the relay run');
});

it('replica is told of commands for any node with a port, but not of rxraft node', async () => {
  const code = await codeOf({ './replica': '{ replica }' });
  expect(found(code, commands)).toEqual(expect.arrayContaining(['rxraft add', 'rxraft resync']));
  expect(found(code, commands)).not.toContain('rxraft node');
  expect(found(code, bareFlags)).toEqual([]);
  expect(found(code, /\w+ relay\b/g)).toEqual([]);
});
