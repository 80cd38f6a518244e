import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { playwright } from '@vitest/browser-playwright';
import { defineConfig } from 'vitest/config';
import { chromium } from './marble-tests/browser/chromium.js';

/** Suites that use processes or browsers, or take long. Each is a folder. `--mode` selects one. */
const slowSuites = [
  ...['cluster', 'chaos', 'evidence', 'browser', 'fuzz', 'package'],
  ...['mutants', 'deployment', 'releases', 'on-disk'],
];

const source = (file: string): string => fileURLToPath(new URL(file, import.meta.url));

const { exports } = JSON.parse(readFileSync(source('package.json'), 'utf8')) as {
  exports: Record<string, string | { readonly default: string }>;
};

/** Resolves imports of the package to its sources, so that tests can run the code of documents. */
const resolve = {
  alias: Object.entries(exports).flatMap(([path, target]) =>
    typeof target === 'string'
      ? []
      : {
          find: new RegExp(`^rxraft${path.slice(1)}$`),
          replacement: source(target.default.replace('./dist/', '').replace(/js$/, 'ts')),
        },
  ),
};

/** On a busy machine, the default of one second can pass before a socket connects. */
const poll = { timeout: 30_000 };

const slowOptions = {
  expect: { poll },
  fileParallelism: false,
  testTimeout: 120_000,
  hookTimeout: 60_000,
  allowOnly: false,
};

/** The tests that also run in a browser. */
const inPages = [
  ...['lib/*', 'determinism/*'],
  ...['codec/*', 'clock/!(elections|runtime)', 'state-machine/*'],
  ...['storage/{group-commit,indexed-db-store,memory-store}', 'trace/trace-adapter'],
  ...['network/{channel-network,memory-network}', 'rpc/request-manager'],
  ...['reducer/observe-diagrams', 'recipes/locks'],
].map((name) => `marble-tests/${name}.test.ts`);

/** The browser suite: tests on Node that control pages, and unit tests that run within a page. */
const browserProjects = [
  {
    resolve,
    test: {
      name: 'pages',
      include: ['marble-tests/browser/**/*.test.ts'],
      ...slowOptions,
      expect: { poll: { timeout: 60_000 } },
    },
  },
  {
    resolve,
    optimizeDeps: {
      include: [
        'fast-check',
        'idb',
        'immutable',
        'msgpackr',
        'react',
        'react-dom/client',
        'rxjs',
        'rxjs-marbles',
        'sorted-btree',
        'valibot',
      ],
    },
    test: {
      name: 'within a page',
      include: [...inPages, 'marble-tests/browser/*.page.ts'],
      ...slowOptions,
      expect: { requireAssertions: true, poll },
      browser: {
        enabled: true,
        headless: true,
        screenshotFailures: false,
        provider: playwright({ launchOptions: chromium }),
        instances: [{ browser: 'chromium' as const }],
      },
    },
  },
];

/** Mutation tests run only the tests of the core. */
const withoutEffect =
  process.env['STRYKER_MUTATOR_WORKER'] === undefined
    ? []
    : ['marble-tests/*.test.ts', 'marble-tests/!(lib|determinism)/**', 'examples/**'];

/**
 * `--mode runtime`: the unit tests of sockets, files and memory, which depend on Node's version.
 */
const ofRuntime = [
  ...['network/{websocket-*,upgrade,message-frames}', 'rpc/{client,node-connection,server}'],
  ...['server/{http*,backup}', 'server/security/*', 'server/dashboard/server'],
  ...['storage/disk/!(damage|power-loss)', 'formats/*', 'trace/trace-file', 'clock/runtime'],
  ...['key-value/{client,http*}', 'store/engine', 'replica/{sessions,unloading}'],
  'reducer/{client,heap,observe,replica}',
  ...['cli/{child-process,input,page-server}', 'app/attach'],
].map((name) => `marble-tests/${name}.test.ts`);

/**
 * Unit tests that take seconds: whole servers, large states, many random runs. `--mode slow` runs
 * them, and `--mode quick` the others. Without a mode, any unit test can be run by its name.
 */
const slowFiles = [
  'app/{dashboard,deploys,folders,records,statistics}',
  'server/{backup,histories,http,recovery}',
  'reducer/{custom-replica,deploy,heap,observe,replica}',
  ...['server/security/certificates', 'server/monitoring/faults', 'rpc/server'],
  'storage/disk/{damage,folder,log-reader,power-loss,snapshot-files,systems,writes}',
  ...['replica/{machine,on-channels,sessions}', 'key-value/{model,embedded}', 'store/engine'],
  ...[
    'testing/{document,long-diagrams,simulate-app,simulate-command,simulation}',
    'linearizability/checker',
  ],
  ...['trace/{recorder,simulated,tampered,trace,volume}', 'lab/{incident,recording,rules}'],
  'app/{login,login-tables}',
  'app/{filling,large-records,stored-indexes}',
  'app/{fairness,hindered-queries,networks,optimistic,paging,presence}',
  'app/{admin,attach,commands,cron,list-indexes,migrations,operating,tables,timer-order,timers}',
  ...[
    'recipes/lock-turns',
    'cli/certs-command',
    'bundles',
    'network/remote-channels',
    'formats/formats',
  ],
].map((name) => `marble-tests/${name}.test.ts`);

/** The tests of stores and apps that `--mode on-disk` repeats with the records in files. */
const onBothKinds = [
  'marble-tests/store/{commit,expiry,overdue,store}.test.ts',
  'marble-tests/key-value/{client,diagrams,embedded,http,limits,local-watch,model,watch}.test.ts',
  'marble-tests/app/*.test.ts',
  'examples/*/*.test.ts',
];

const diskOptions = {
  ...slowOptions,
  fileParallelism: true,
  maxWorkers: availableParallelism() + 1,
  isolate: false,
  expect: { requireAssertions: true, poll },
};

/** Projects start in the order of their names. The first one has the longest file. */
const diskProjects = [
  { resolve, test: { name: 'files', include: ['marble-tests/on-disk/*.test.ts'], ...diskOptions } },
  {
    resolve,
    test: {
      name: 'repeated',
      include: [...onBothKinds, 'marble-tests/on-disk/by-default/*.test.ts'],
      setupFiles: 'marble-tests/on-disk/by-default/setup.ts',
      ...diskOptions,
    },
  },
];

function suiteOf(mode: string) {
  if (mode === 'on-disk') return { projects: diskProjects };
  if (mode === 'browser') return { projects: browserProjects };
  const include = [`marble-tests/${mode}/**/*.test.ts`];
  if (mode === 'fuzz') include.push('marble-tests/storage/disk/{damage,power-loss}.test.ts');
  if (mode === 'releases') {
    const globalSetup = 'marble-tests/releases/build-release.ts';
    // Node itself loads both builds, as it does for users.
    return {
      include,
      ...slowOptions,
      globalSetup,
      server: { deps: { external: [/\/dist\/(lib|adapters)\//] } },
    };
  }
  if (slowSuites.includes(mode)) return { include, ...slowOptions };
  return {
    include: { runtime: ofRuntime, slow: slowFiles }[mode] ?? [
      'marble-tests/**/*.test.ts',
      'examples/*/*.test.ts',
    ],
    exclude: [
      ...slowSuites.map((suite) => `marble-tests/${suite}/**`),
      ...withoutEffect,
      ...(mode === 'quick' ? slowFiles : []),
    ],
    testTimeout: 60_000,
    allowOnly: false,
    // Test files share loaded modules, because loading takes most of the time.
    isolate: false,
    // One more than processors, because many tests wait for elections.
    maxWorkers: availableParallelism() + 1,
    // Without this, a marble test that compares nothing would pass.
    expect: { requireAssertions: true, poll },
    coverage: {
      include: ['lib/**/*.ts'],
      reporter: ['text' as const],
      thresholds: { lines: 95, branches: 95 },
    },
  };
}

export default defineConfig(({ mode }) => ({
  resolve,
  test: suiteOf(mode),
}));
