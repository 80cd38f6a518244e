/**
 * The path of a test gives its suite, and `--mode` selects one:
 *
 *     marble-tests/FOLDER/…    the suite that `suites` below gives this folder
 *     *.slow.test.ts           slow
 *     any other *.test.ts      quick
 *
 * A file named `*.campaign.*` runs only with `RXRAFT_CAMPAIGN=1`. Without a mode, any quick or slow
 * test can be run by its name.
 */
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { playwright } from '@vitest/browser-playwright';
import type { TestUserConfig } from 'vitest/config';
import { defineConfig } from 'vitest/config';
import { chromium } from './marble-tests/browser/chromium.js';
import { entryPoints } from './marble-tests/entry-points.js';
import { inCampaign, isCampaign, seed } from './marble-tests/search.js';

/** Resolves imports of the package to its sources, so that tests can run the code of documents. */
const resolve = {
  alias: entryPoints.map(({ path, source }) => ({
    find: new RegExp(`^rxraft${path.slice(1)}$`),
    replacement: fileURLToPath(new URL(source, import.meta.url)),
  })),
};

const common = {
  exclude: isCampaign ? [] : ['**/*.campaign.*'],
  setupFiles: ['marble-tests/setup.ts'],
  allowOnly: false,
  maxWorkers: availableParallelism(),
  // These limits only end a test that hangs, so a busy machine must stay far below them.
  testTimeout: 180_000,
  hookTimeout: 180_000,
  expect: { poll: { timeout: 60_000 } },
  fsModuleCache: true,
} satisfies TestUserConfig;

const unit = {
  ...common,
  // Test files share loaded modules, because loading takes most of the time.
  isolate: false,
  // Without this, a marble test that compares nothing would pass.
  expect: { ...common.expect, requireAssertions: true },
} satisfies TestUserConfig;

/** A project would otherwise also run the files of the whole suite. */
const project = { extends: false, resolve } as const;

const diskProjects = [
  {
    ...project,
    test: { ...unit, name: 'files', include: ['marble-tests/data/on-disk/*.test.ts'] },
  },
  {
    ...project,
    test: {
      ...unit,
      name: 'by default',
      include: [
        'marble-tests/data/on-disk/by-default/*.test.ts',
        // The other tests of stores measure what the setup replaces: memory, cache and pace.
        ...inCampaign(
          'marble-tests/data/store/{commit,expiry,overdue,store}.*test.ts',
          'marble-tests/data/key-value/{client,diagrams,embedded,http,limits,local-watch,model,watch}.*test.ts',
          'marble-tests/data/app/**/*.test.ts',
          'examples/*/*.test.ts',
        ),
      ],
      setupFiles: [...unit.setupFiles, 'marble-tests/data/on-disk/by-default/setup.ts'],
    },
  },
];

/** Tests on Node that control pages, and tests that run within a page. */
const browserProjects = [
  { ...project, test: { ...common, name: 'pages', include: ['marble-tests/browser/*.test.ts'] } },
  {
    ...project,
    optimizeDeps: {
      include: [
        '@foxglove/crc',
        '@noble/ciphers/aes.js',
        '@noble/ciphers/utils.js',
        '@noble/hashes/sha2.js',
        '@noble/hashes/utils.js',
        '@reduxjs/toolkit',
        'croner',
        'fast-check',
        'idb',
        'immutable',
        'msgpackr',
        'react',
        'react-dom/client',
        'rxjs',
        'rxjs/testing',
        'rxjs/webSocket',
        'rxjs-marbles',
        'sorted-btree',
        'valibot',
        'zod',
      ],
    },
    test: {
      ...common,
      name: 'within a page',
      include: ['marble-tests/browser/*.page.ts'],
      env: { RXRAFT_SEED: String(seed) },
      expect: unit.expect,
      fileParallelism: false,
      sequence: { groupOrder: 1 },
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

/** The suites that have a folder, with what each one needs. */
const suites: Record<string, readonly [folder: string, config?: TestUserConfig]> = {
  browser: ['browser', { projects: browserProjects }],
  chaos: ['clusters/chaos', { fileParallelism: false }],
  // One more than processors, because these tests often wait for a timeout.
  cluster: ['clusters/processes', { maxWorkers: availableParallelism() + 1 }],
  // A simulation is bounded by its steps. It may get very little of the processor.
  deployment: ['clusters/deployment', { testTimeout: 1_800_000 }],
  evidence: ['clusters/evidence'],
  // A search limits its own processor time.
  exhaustive: ['clusters/exhaustive', { testTimeout: 3_600_000 }],
  fuzz: ['fuzz', { fileParallelism: false }],
  mutants: ['mutants'],
  'on-disk': ['data/on-disk', { projects: diskProjects }],
  package: ['package'],
  'real-disks': ['clusters/real-disks', { testTimeout: 1_800_000 }],
  releases: [
    'releases',
    {
      globalSetup: 'marble-tests/releases/build-release.ts',
      // Node itself loads both builds, as it does for users.
      server: { deps: { external: [/\/dist\/(lib|adapters|bundles)\//] } },
    },
  ],
};

function suiteOf(mode: string): TestUserConfig {
  const [folder, config] = suites[mode] ?? [];
  if (folder) return { ...common, include: [`marble-tests/${folder}/**/*.test.ts`], ...config };
  const name = mode === 'slow' ? '*.{slow,campaign}.test.ts' : '*.test.ts';
  const isMutating = process.env['STRYKER_MUTATOR_WORKER'] !== undefined;
  return {
    ...unit,
    include: isMutating
      ? [`marble-tests/{lib,paper,determinism}/${name}`]
      : [`marble-tests/**/${name}`, `examples/*/${name}`],
    exclude: [
      ...unit.exclude,
      ...Object.values(suites).map(([each]) => `marble-tests/${each}/**`),
      ...(mode === 'quick' ? ['**/*.{slow,campaign}.*'] : []),
    ],
    coverage: {
      include: ['lib/**/*.ts'],
      reporter: ['text'],
      thresholds: { lines: 95, branches: 95 },
    },
  };
}

export default defineConfig(({ mode }) => ({ resolve, test: suiteOf(mode) }));
