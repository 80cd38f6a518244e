/**
 * The parts of the campaign. Each has jobs of a few minutes at most. A job is a line for the shell,
 * in which `{seed}` stands for a fresh seed. `lacks` returns what this machine lacks for a part.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

const fresh = 'RXRAFT_SEED={seed}';

const vitest = (args) => `RXRAFT_CAMPAIGN=1 npx vitest run ${args}`;

/** `1/3`, `2/3` and `3/3`. */
const shares = (count) => Array.from({ length: count }, (_, at) => `${at + 1}/${count}`);

const testsOf = (suite) =>
  readdirSync(`marble-tests/${suite}`, { recursive: true })
    .filter((name) => /\.(test|page)\.ts$/.test(name))
    .map((name) => `marble-tests/${suite}/${name}`);

/** A job for each file that the gate leaves out, or of which it runs only a part. */
const restOf = (suite) =>
  testsOf(suite)
    .filter((file) => /\.campaign\./.test(file) || /\/search\.js'/.test(readFileSync(file, 'utf8')))
    .map((file) => `${fresh} ${vitest(`--mode ${suite} ${file}`)}`);

/** The tests in this folder need Go, so only their own part runs them. */
const porcupine = 'marble-tests/tools/linearizability/porcupine';

/** This test takes 15 minutes, so only its own part runs it, in shares. */
const fiveNodes = 'marble-tests/clusters/progress/five-nodes.campaign.test.ts';

/** These tests run real processes for minutes, so only their own part runs them. */
const slowClusters = 'marble-tests/clusters/progress/real-';

const excluded = `--exclude '${porcupine}/**' --exclude ${fiveNodes} --exclude '${slowClusters}*'`;

const lacksGo = () => (spawnSync('go', ['version']).status === 0 ? undefined : 'Go');

function lacksForImages() {
  if (process.platform !== 'linux' || process.getuid() !== 0) return 'root on Linux';
  const probe = 'unshare --mount --pid --fork --mount-proc losetup --find && command -v mkfs.ext4';
  if (spawnSync(probe, { shell: true }).status === 0) return undefined;
  return 'mount namespaces, loop devices and mkfs.ext4';
}

export const parts = {
  simulator: {
    about: 'the core in the simulator',
    jobs: ['node dist/adapters/cli/main.js simulate --seed {seed} --seeds 2000'],
  },
  deployment: {
    about: 'simulated deployments',
    jobs: testsOf('clusters/deployment').map(
      (file) => `${fresh} ${vitest(`--mode deployment ${file}`)}`,
    ),
  },
  exhaustive: {
    about: 'every order of events in the core, within larger bounds',
    jobs: shares(8).map(
      (share) => `RXRAFT_SHARE=${share} ${vitest('--mode exhaustive scenarios.test')}`,
    ),
  },
  progress: {
    about: 'clusters commit under lasting faults, such as each pattern of links among five nodes',
    jobs: [
      `${fresh} ${vitest('progress/progress.slow')}`,
      ...shares(12).map((share) => `${fresh} RXRAFT_SHARE=${share} ${vitest(fiveNodes)}`),
    ],
  },
  reducers: {
    about: 'correct and faulty reducers, with restarts and snapshots',
    jobs: [`${fresh} ${vitest('state-machine/faulty-reducers')}`],
  },
  chaos: {
    about: 'real processes under random faults',
    jobs: [
      ...shares(8).map(
        (share) =>
          `${fresh} RXRAFT_SHARE=${share} RXRAFT_CHAOS_SECONDS=280 ${vitest('--mode chaos chaos.test')}`,
      ),
      vitest("--mode chaos --exclude '**/chaos.test.ts'"),
    ],
  },
  porcupine: {
    about: 'porcupine, which also judges the histories of chaos, agrees with our checker',
    lacks: lacksGo,
    jobs: [`${fresh} ${vitest(porcupine)}`],
  },
  fuzz: {
    about: 'changed inputs for each decoder and server',
    jobs: testsOf('fuzz').map(
      (file) => `${fresh} RXRAFT_FUZZ_INPUTS=40000 ${vitest(`--mode fuzz ${file}`)}`,
    ),
  },
  'planted-bugs': {
    about: 'each planted bug is found',
    jobs: shares(16).map((share) => `RXRAFT_SHARE=${share} ${vitest('--mode mutants')}`),
  },
  unit: {
    about: 'unit and property tests at their full size',
    jobs: shares(8).map((share) => `${fresh} ${vitest(`--shard ${share} ${excluded}`)}`),
  },
  'on-disk': {
    about: 'all tests of stores and apps, with the records on disk',
    jobs: shares(6).map((share) => `${fresh} ${vitest(`--mode on-disk --shard ${share}`)}`),
  },
  'real-disks': {
    about: 'power losses and full disks on ext4 in image files, as root',
    lacks: lacksForImages,
    jobs: shares(4).map(
      (share) => `${fresh} RXRAFT_SHARE=${share} marble-tests/clusters/real-disks/run`,
    ),
  },
  cluster: {
    about: "all tests with real processes, and Keyv's own suite",
    jobs: shares(10).map((share) => vitest(`--mode cluster --shard ${share}`)),
  },
  'slow-clusters': {
    about: 'real processes on slow links and disks',
    jobs: testsOf('clusters/progress')
      .filter((file) => file.startsWith(slowClusters))
      .map((file) => vitest(file)),
  },
  releases: { about: 'further ways to upgrade', jobs: restOf('releases') },
  package: {
    about: 'pnpm, Bun, Deno, Jest, NestJS, Next.js, PM2 and npm audit',
    jobs: restOf('package'),
  },
  browser: { about: 'unit tests in a page, and slow tests of pages', jobs: restOf('browser') },
  types: {
    about: 'the types of all tests',
    jobs: ['npm run types:tests'],
  },
  coverage: { about: 'the tests cover 95 % of the core', jobs: ['npm run coverage'] },
  bench: {
    about: 'the benchmarks still run',
    jobs: ['npx tsc -p bench && node dist/bench/main.js --quick core operator libraries growth'],
  },
};
