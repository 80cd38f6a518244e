/** The examples in doc comments, which the editor and the API reference show. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { afterAll, expect, it } from 'vitest';
import { errorsOf, Snippets } from '../snippets.js';

const root = fileURLToPath(new URL('../../', import.meta.url));
const read = (file: string): string => readFileSync(join(root, file), 'utf8');
const { exports } = JSON.parse(read('package.json')) as {
  exports: Record<string, { types: string }>;
};
const examples = new Snippets([], 'doc-examples');

const mainExports: Record<string, string> = {
  '.': 'raft',
  './app': 'defineApp',
  './app/node': 'startApp',
  './app/client': 'connect',
  './better-auth': 'defineLogin',
  './react': 'useQuery',
  './angular': 'provideClient',
  './replica': 'replica',
  './replica/custom': 'customReplica',
  './room': 'room',
  './relay': 'relay',
  './client': 'client',
  './certificates': 'certifiedWebSocket',
  './recipes': 'whileLeader',
  './key-value': 'keyValueClient',
  './key-value/node': 'keyValueNode',
  './keyv': 'KeyvRxraft',
  './clock': 'clock',
  './codec': 'messageCodec',
  './state-machine': 'stateMachine',
  './storage': 'groupCommit',
  './storage/memory': 'memoryStore',
  './storage/disk': 'diskStore',
  './storage/indexed-db': 'indexedDbStore',
  './network/memory': 'memoryNetwork',
  './network/websocket': 'websocketNetwork',
  './network/channel': 'channelNetwork',
  './trace': 'traced',
  './trace/file': 'traceFile',
  './testing': 'lab',
};

afterAll(() => examples.remove());

it('the main export of each import path has an example that uses it', () => {
  const paths = Object.keys(exports).filter((path) => !/adapters|\.json/.test(path));
  expect(Object.keys(mainExports)).toEqual(paths);
  const fileOf = (path: string): string => join(root, exports[path]?.types ?? '');
  const options = { module: ts.ModuleKind.NodeNext, types: [], noLib: true };
  const program = ts.createProgram(paths.map(fileOf), options);
  const checker = program.getTypeChecker();
  const lacking = Object.entries(mainExports).filter(([path, name]) => {
    const file = program.getSourceFile(fileOf(path));
    const module = file && checker.getSymbolAtLocation(file);
    const symbol = module && checker.tryGetMemberInModuleExports(name, module);
    const isAlias = symbol !== undefined && (symbol.flags & ts.SymbolFlags.Alias) !== 0;
    const tags = (isAlias ? checker.getAliasedSymbol(symbol) : symbol)?.getJsDocTags(checker) ?? [];
    return !tags.some(
      (tag) => tag.name === 'example' && ts.displayPartsToString(tag.text).includes(name),
    );
  });
  expect(lacking).toEqual([]);
});

it('the editor shows the whole comment of `loop`', () => {
  const path = join(root, exports['.']?.types ?? '');
  const program = ts.createProgram([path], {
    module: ts.ModuleKind.NodeNext,
    types: [],
    noLib: true,
  });
  const checker = program.getTypeChecker();
  const module = checker.getSymbolAtLocation(program.getSourceFile(path) as ts.Node) as ts.Symbol;
  const loop = checker.getAliasedSymbol(
    checker.tryGetMemberInModuleExports('loop', module) as ts.Symbol,
  );
  expect(ts.displayPartsToString(loop.getDocumentationComment(checker))).toContain(
    'onUnhandledError',
  );
  expect(loop.getJsDocTags(checker).map(({ name }) => name)).toContain('example');
});

it('each example compiles as a file of its own', () => {
  const sources = ['lib', 'adapters']
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((file) =>
        join(folder, file),
      ),
    )
    .filter((file) => file.endsWith('.ts'));
  const files = sources.flatMap((source) => {
    const [, ...tags] = read(source)
      .replace(/^ *\* ?/gm, '')
      .split('@example');
    return tags.map((tag, at) => {
      const [, extension, code = ''] = /^.*\n```(tsx?)\n([^]*?)```/.exec(tag) ?? [];
      expect(code, `${source}: @example needs a block of TypeScript`).toMatch(/^import /m);
      return examples.write(code, `${source.replace(/\W/g, '-')}-${at + 1}`, extension);
    });
  });
  expect(files).not.toEqual([]);
  expect(errorsOf(files)).toEqual([]);
});
