/** The lint rule for imports between the folders of `adapters/`. See `adapters/README.md`. */
import { readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';

/** The folders from the top to the bottom. Imports go down this list only. */
const floors = [
  ['tools/cli'],
  ['tools/index'],
  ['tools/lab'],
  ['tools/testing'],
  ['data/app'],
  ['data/key-value'],
  ['data/archive'],
  ['data/store'],
  ['node/recipes', 'node/room', 'node/relay'],
  ['node/reducer'],
  ['node/server'],
  ['node/replica'],
  ['node/rpc', 'node/views'],
  ['trace'],
  ['state-machine', 'storage', 'network'],
  ['clock'],
  ['codec'],
  ['errors', 'pending-map'],
  ['shared'],
  ['../lib'],
];

/** The same within `data/app/`. Its loose files assemble these folders. */
const appFloors = [
  ['index', 'internal', 'node', 'local', 'machine'],
  ['admin', 'auth'],
  ['live'],
  ['leader'],
  ['run'],
  ['data'],
  ['client'],
  ['model'],
  ['wire'],
].map((floor) => floor.map((name) => `data/app/${name}`));

/** Imports that go down, and are refused all the same: from where, of what, and why. */
const refused = [
  [/^data\//, /^node\/(reducer|recipes)\//, 'Reducers and stores share only the node.'],
  [/^data\/app\/(leader|run|data)\//, /^data\/app\/client\//, 'The leader knows no page.'],
  [
    /^tools\/cli\/(cluster\/(cluster-commands|status)|shell\/(output|client-commands))$/,
    /^data\//,
    'Administration works on any node: use the node protocol.',
  ],
  [
    /^(?!clock\/|network\/memory-network$)/,
    /^clock\/diagram-end$/,
    'Take a scheduler: see clock/node-time.ts.',
  ],
];

const adapters = join(import.meta.dirname, 'adapters');

/** Such as `node/replica/status`. */
function nameOf(path) {
  return relative(adapters, path)
    .replaceAll(sep, '/')
    .replace(/(\.d)?\.[jt]s$/, '');
}

const { exports } = JSON.parse(readFileSync(join(adapters, '../package.json'), 'utf8'));
const entryPoints = Object.values(exports).flatMap(({ types }) =>
  types ? [nameOf(join(adapters, '..', types.replace('dist/', '')))] : [],
);

const folderOf = (name, list) => list.flat().find((each) => `${name}/`.startsWith(`${each}/`));
const floorOf = (folder, list) => list.findIndex((floor) => floor.includes(folder));
const wingOf = (name) => /^(node|data|tools)\//.exec(name)?.[1] ?? 'operator';

function goesDown(from, to, list) {
  const [own, other] = [folderOf(from, list), folderOf(to, list)];
  const assemblesApp = list === appFloors && floorOf(own, list) === 0;
  return own === other || assemblesApp || floorOf(other, list) > floorOf(own, list);
}

/** The store and the key-value machine also have a door within their wing. */
function needsDoor(from, to) {
  const folder = folderOf(to, floors);
  if (folder === to || folder === folderOf(from, floors)) return false;
  return wingOf(from) !== wingOf(to) || /^data\/(store|key-value)$/.test(folder);
}

function faultOf(from, to) {
  const [, , reason] = refused.find(([own, other]) => own.test(from) && other.test(to)) ?? [];
  if (reason) return reason;
  const unknown = [from, to].find((name) => folderOf(name, floors) === undefined);
  if (unknown) return `${unknown} is in no folder of the list in eslint.imports.js.`;
  const isInApp = from.startsWith('data/app/') && to.startsWith('data/app/');
  if (!goesDown(from, to, isInApp ? appFloors : floors)) {
    return 'Imports go down the list of folders in eslint.imports.js, never up.';
  }
  const isDoor = to.endsWith('/internal') || entryPoints.includes(to) || to.endsWith('.css');
  if (isDoor || !needsDoor(from, to)) return null;
  return `Import this from an entry point of ${folderOf(to, floors)}, or from its internal.ts.`;
}

export const importsGoDown = {
  create(context) {
    const check = (source) => {
      if (typeof source?.value !== 'string' || !source.value.startsWith('.')) return;
      const to = nameOf(join(dirname(context.filename), source.value));
      const message = faultOf(nameOf(context.filename), to);
      if (message) context.report({ node: source, message });
    };
    return {
      'ImportDeclaration, ExportNamedDeclaration, ImportExpression, TSImportType': (node) =>
        check(node.source),
    };
  },
};
