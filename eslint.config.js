/**
 * Finds mistakes that types reveal, streams that leak, and code in `lib/` that uses a clock, random
 * numbers, I/O or globals. `marble-tests/package/lint-rules.campaign.test.ts` tests each rule.
 */
import rxjsX from 'eslint-plugin-rxjs-x';
import { defineConfig } from 'eslint/config';
import typescript from 'typescript-eslint';
import { importsGoDown } from './eslint.imports.js';

const packedLiteral = {
  selector:
    "ObjectExpression > SpreadElement:matches([argument.type='ObjectExpression'], " +
    "[argument.expression.type='ObjectExpression'])",
  message: 'Write the properties out: a spread hides a misspelt one from the compiler.',
};

const plainModules = [
  { selector: 'ExportAllDeclaration', message: 'Export each name explicitly.' },
  { selector: 'ExportDefaultDeclaration', message: 'Named exports only.' },
  { selector: 'TSEnumDeclaration', message: 'Use a union of strings: it is plain data.' },
  packedLiteral,
];

const globals = [
  ...['Date', 'performance', 'crypto', 'navigator', 'process', 'console', 'fetch', 'Buffer'],
  ...['setTimeout', 'setInterval', 'setImmediate', 'clearTimeout', 'clearInterval'],
  ...['queueMicrotask', 'MessageChannel', 'Promise', 'WeakRef', 'FinalizationRegistry', 'Intl'],
  ...['globalThis', 'global', 'window', 'self', 'eval', 'Function', 'require'],
].map((name) => ({
  name,
  message: 'lib uses no clock, random numbers, I/O or globals: this belongs into an adapter.',
}));

const timeOfRxjs = [
  ...['asyncScheduler', 'asapScheduler', 'queueScheduler', 'animationFrameScheduler'],
  ...['timer', 'interval', 'animationFrames', 'delay', 'delayWhen', 'timeout', 'timestamp'],
  ...['timeInterval', 'debounceTime', 'throttleTime', 'auditTime', 'sampleTime', 'bufferTime'],
  ...['windowTime', 'firstValueFrom', 'lastValueFrom'],
];

/** Only these files of lib import rxjs. */
const operatorFiles = ['lib/raft.ts', 'lib/loop.ts', 'lib/selectors.ts', 'lib/status.ts'];

const importsOfLib = (packages) => [
  'error',
  {
    paths: [
      { name: 'rxjs', importNames: timeOfRxjs, message: 'lib uses no clock, and has one queue.' },
    ],
    patterns: [
      {
        regex: packages,
        message: 'lib imports only its own files; its operators may also import rxjs.',
      },
      { regex: '^\\.\\./', message: 'Adapters import lib, never the other way round.' },
    ],
  },
];

/** The table of formats, and the readers of old formats. Only they name a release. */
const releaseFiles = [
  'tools/cli/migrate/**/*',
  'node/replica/formats',
  'node/replica/older-members',
  '**/first-*',
  'node/reducer/state/decode-state',
  'data/app/leader/commands/calls',
];
const releaseNames = ['first release', 'release 0', 'releases 0', 'of 0.1', 'of 0.2', 'of 0.3'];

export default defineConfig(
  { ignores: ['**/dist/', '**/.react-router/', 'coverage/', 'tmp/', 'data/'] },
  { linterOptions: { reportUnusedDisableDirectives: 'error' } },
  {
    rules: {
      eqeqeq: 'error',
      'no-cond-assign': ['error', 'always'],
      'no-duplicate-imports': ['error', { allowSeparateTypeImports: true }],
      'no-loss-of-precision': 'error',
      'no-self-compare': 'error',
      'no-sparse-arrays': 'error',
      'no-template-curly-in-string': 'error',
      'no-unmodified-loop-condition': 'error',
      'no-unsafe-finally': 'error',
      'no-unsafe-optional-chaining': 'error',
      'no-unused-labels': 'error',
      'prefer-const': 'error',
      'no-restricted-syntax': ['error', ...plainModules],
    },
  },
  {
    files: ['**/*.{ts,tsx}'],
    extends: [typescript.configs.strictTypeChecked, rxjsX.configs.recommended],
    languageOptions: {
      parserOptions: {
        project: [
          'tsconfig.json',
          'adapters/node/server/dashboard/page/tsconfig.json',
          'adapters/tools/lab/page/tsconfig.json',
        ],
        tsconfigRootDir: import.meta.dirname,
      },
    },
    rules: {
      // This project uses arrow functions that return the result of a void call, and async functions
      // without await.
      '@typescript-eslint/no-confusing-void-expression': 'off',
      '@typescript-eslint/require-await': 'off',
      '@typescript-eslint/restrict-template-expressions': ['error', { allowNumber: true }],
      // `TextWriter.add` is a tag with an effect.
      '@typescript-eslint/no-unused-expressions': ['error', { allowTaggedTemplates: true }],
      // `memoryStore<C, S>()` has type parameters that no argument can infer.
      '@typescript-eslint/no-unnecessary-type-parameters': 'off',
      // Data from outside is checked, whatever its type says.
      '@typescript-eslint/no-unnecessary-condition': 'off',
      // Guards write `key in Object(value)`, which can't throw, although its type is `any`.
      '@typescript-eslint/no-unsafe-in': 'off',
      // An annotation may repeat what the compiler infers.
      '@typescript-eslint/no-unnecessary-type-annotations': 'off',
      // `as never` passes a value whose type the compiler can't know, or one that must be refused.
      '@typescript-eslint/no-unsafe-never': 'off',
      // There are no enums, and the rule is slow.
      '@typescript-eslint/no-unsafe-enum-assignment': 'off',
      '@typescript-eslint/switch-exhaustiveness-check': [
        'error',
        { considerDefaultExhaustiveForUnions: true },
      ],
      'rxjs-x/no-floating-observables': 'error',
      'rxjs-x/no-misused-observables': 'error',
    },
  },
  {
    files: ['lib/**/*.ts'],
    rules: {
      'no-restricted-globals': ['error', ...globals],
      'no-restricted-properties': [
        'error',
        { object: 'Math', property: 'random', message: 'lib uses no random numbers.' },
        { property: 'localeCompare', message: 'The result depends on the machine.' },
        { property: 'toLocaleString', message: 'The result depends on the machine.' },
      ],
      'no-restricted-imports': importsOfLib('^[^.]'),
      'no-restricted-syntax': [
        'error',
        ...plainModules,
        { selector: ':function[async=true]', message: 'lib is synchronous.' },
        { selector: 'ImportExpression', message: 'lib is synchronous.' },
        { selector: 'MetaProperty', message: 'lib must not depend on where it runs.' },
      ],
    },
  },
  {
    files: ['adapters/**/*.ts'],
    plugins: { rxraft: { rules: { 'imports-go-down': importsGoDown } } },
    rules: { 'rxraft/imports-go-down': 'error' },
  },
  {
    files: ['adapters/{node,data,tools/cli}/**/*.ts'],
    rules: {
      'no-restricted-imports': [
        'error',
        {
          patterns: [
            {
              regex: 'clock/internal',
              importNamePattern:
                '^(extendDiagram|extendDiagramTo|inBackground|runningTestScheduler)$',
              message: 'Take a scheduler: see clock/node-time.ts.',
            },
          ],
        },
      ],
    },
  },
  {
    files: ['adapters/**/*.ts'],
    ignores: releaseFiles.map((name) => `adapters/${name}.ts`),
    rules: { 'no-warning-comments': ['error', { terms: releaseNames, location: 'anywhere' }] },
  },
  {
    files: ['adapters/node/replica/{machine,node-view,duties/own-view}.ts'],
    rules: {
      'no-restricted-syntax': [
        'error',
        ...plainModules,
        {
          selector: 'TSInterfaceDeclaration[id.name!=/^(Applied|MachineStatus)$/] [optional=true]',
          message: 'A contract has no optional members: the node must not guess what it runs.',
        },
        {
          selector: 'Identifier[name=/Subject$/]',
          message: 'A duty gets Observables and functions.',
        },
      ],
    },
  },
  {
    // The TestScheduler documents `frameTimeFactor`, which its base class deprecates.
    files: ['marble-tests/data/app/timeline.ts'],
    rules: { '@typescript-eslint/no-deprecated': 'off' },
  },
  {
    // The comment on `AnyTarget` says why its overloads need both.
    files: ['adapters/data/app/model/define.ts'],
    rules: {
      '@typescript-eslint/no-explicit-any': 'off',
      '@typescript-eslint/no-unused-vars': ['error', { varsIgnorePattern: '^_' }],
    },
  },
  {
    // No schema describes the old shape of a record, and an annotation is optional.
    files: ['adapters/data/app/model/migration.ts'],
    rules: { '@typescript-eslint/no-explicit-any': 'off' },
  },
  { files: operatorFiles, rules: { 'no-restricted-imports': importsOfLib('^(?!rxjs$)[^.]') } },
  {
    files: ['**/*.config.{js,ts}', 'examples/board/app/*.{ts,tsx}'],
    rules: { 'no-restricted-syntax': ['error', packedLiteral] },
  },
  {
    // A loader of React Router redirects or refuses by throwing a Response.
    files: ['examples/board/app/*.{ts,tsx}'],
    rules: { '@typescript-eslint/only-throw-error': ['error', { allow: ['Response'] }] },
  },
);
