/**
 * Plants bugs in temporary copies of the sources: as JavaScript for the simulator, as TypeScript
 * for unit tests.
 */
import type { ChildProcess } from 'node:child_process';
import { execFile, fork } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { transformSync } from 'esbuild';
import type { JsonTestResults } from 'vitest/node';
import type { Catch, HuntMessage } from './hunt-process.js';
import type { Mutant, NamedTest } from './mutant.js';

export const root = fileURLToPath(new URL('../../', import.meta.url));

type Bug = Pick<Mutant, 'name' | 'file' | 'before' | 'after'>;

/** The changed text of a file. Throws unless `before` occurs exactly once. */
export function planted(mutant: Bug): string {
  const { name, file, before, after } = mutant;
  const text = readFileSync(join(root, file), 'utf8');
  const parts = text.split(before);
  if (parts.length !== 2) {
    throw new Error(`${name}: "before" occurs ${parts.length - 1} times in ${file}, not once`);
  }
  return parts.join(after);
}

const allSources = ['lib', 'adapters', 'marble-tests'];

export class Workshop {
  private readonly folder = mkdtempSync(join(tmpdir(), 'rxraft-mutants-'));
  private readonly base = join(this.folder, 'base');
  private copies = 0;

  /** Runs the simulator with a planted bug. Null if it finds nothing in this many seeds. */
  async hunt(mutant: Mutant, seeds: number): Promise<Catch | null> {
    if (!existsSync(this.base)) this.writeBase();
    const copy = this.copy();
    cpSync(this.base, copy, { recursive: true });
    writeScript(copy, mutant.file, planted(mutant));
    try {
      const script = join(copy, 'marble-tests', 'mutants', 'hunt-process.js');
      const args = [String(seeds), JSON.stringify(mutant.scenario ?? null)];
      return await resultOf(
        fork(script, args, { stdio: 'ignore', execArgv: [], timeout: 590_000 }),
      );
    } finally {
      rmSync(copy, { recursive: true });
    }
  }

  /** Whether the test fails with a planted bug. Throws if there is no such test. */
  async fails(mutant: Bug, test: NamedTest): Promise<boolean> {
    return (await this.failures(mutant, test)).length > 0;
  }

  /** The messages with which the test fails. `sources` are the paths that the test needs. */
  async failures(mutant: Bug, test: NamedTest, sources = allSources): Promise<string[]> {
    const copy = this.copy();
    for (const name of [...sources, 'package.json', 'tsconfig.json']) {
      cpSync(join(root, name), join(copy, name), { recursive: true });
    }
    writeFileSync(join(copy, 'vitest.config.mjs'), config);
    writeFileSync(join(copy, mutant.file), planted(mutant));
    try {
      const { failures, passed } = await runTest(copy, test);
      if (failures.length + passed === 0) {
        throw new Error(`${mutant.name}: no test "${test.title}" ran`);
      }
      return failures;
    } finally {
      rmSync(copy, { recursive: true });
    }
  }

  close(): void {
    rmSync(this.folder, { recursive: true });
  }

  /** Writes the unchanged sources as JavaScript. Only the simulator needs them. */
  private writeBase(): void {
    const tests = ['mutants', 'clusters/deployment', 'data/key-value'].map((name) =>
      join('marble-tests', name),
    );
    for (const folder of ['lib', 'adapters', ...tests]) {
      for (const name of readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })) {
        if (!name.endsWith('.ts') || name.endsWith('.test.ts')) continue;
        const file = join(folder, name);
        writeScript(this.base, file, readFileSync(join(root, file), 'utf8'));
      }
    }
    const simulated = "export * from '../../../marble-tests/clusters/deployment/page-file.js';";
    writeScript(this.base, 'adapters/storage/disk/sqlite-file.ts', simulated);
    cpSync(join(root, 'package.json'), join(this.base, 'package.json'));
  }

  private copy(): string {
    const folder = join(this.folder, `copy-${(this.copies += 1)}`);
    mkdirSync(folder);
    symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
    return folder;
  }
}

/** A minimal configuration starts faster. Messages of failures contain the whole values. */
const config = `export default {
  test: {
    include: ['marble-tests/**/*.test.ts'],
    watch: false,
    testTimeout: 60_000,
    chaiConfig: { truncateThreshold: 0 },
  },
};`;

const tsconfigRaw = readFileSync(join(root, 'tsconfig.json'), 'utf8');

function writeScript(folder: string, file: string, text: string): void {
  const script = join(folder, file.replace(/\.ts$/, '.js'));
  const { code } = transformSync(text, { loader: 'ts', tsconfigRaw });
  mkdirSync(dirname(script), { recursive: true });
  writeFileSync(script, code);
}

/** The result of a process, which may also crash. One that is killed has found nothing. */
function resultOf(child: ChildProcess): Promise<Catch | null> {
  return new Promise((resolve, reject) => {
    let seed = 0;
    let isReady = false;
    const end = (caught: Catch | null): void => {
      child.kill('SIGKILL');
      resolve(caught);
    };
    child.on('message', (message: HuntMessage) => {
      if (message.type === 'end') end(message.caught);
      else if (message.type === 'seed') seed = message.seed;
      else isReady = true;
    });
    child.once('exit', (_, signal) => {
      if (signal !== null) reject(new Error(`${signal} has ended the run of seed ${seed}`));
      else if (isReady) end({ seeds: seed, rule: 'the process ends' });
      else reject(new Error('the changed source does not load'));
    });
    child.once('error', reject);
  });
}

/** Runs one test in a copy of the project. */
function runTest(
  folder: string,
  { file, title }: NamedTest,
): Promise<{ readonly failures: string[]; readonly passed: number }> {
  const report = join(folder, 'report.json');
  const pattern = title.replace(/[.*+?^${}()|[\]\\]/g, '\\$&').replace(/%[a-z]/g, '.*');
  const args = ['run', join('marble-tests', file), '--testNamePattern', pattern];
  const vitest = join(root, 'node_modules', 'vitest', 'vitest.mjs');
  const own = Object.entries(process.env).filter(([name]) => !/^(VITEST|NODE_OPTIONS)/.test(name));
  return new Promise((resolve, reject) => {
    execFile(
      process.execPath,
      [vitest, ...args, '--reporter=json', `--outputFile=${report}`],
      { cwd: folder, env: Object.fromEntries(own) },
      (_, __, stderr) => {
        try {
          const { testResults, numPassedTests: passed } = JSON.parse(
            readFileSync(report, 'utf8'),
          ) as JsonTestResults;
          const failures = testResults
            .flatMap(({ assertionResults }) => assertionResults)
            .filter(({ status }) => status === 'failed')
            .map(({ failureMessages }) => failureMessages?.join('\n') ?? '');
          resolve({ failures, passed });
        } catch {
          reject(new Error(`${file} does not run: ${stderr}`));
        }
      },
    );
  });
}
