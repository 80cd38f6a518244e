#!/usr/bin/env node
/**
 * Starts the program `rxraft` from one of the two bundles that `bundle.mjs` builds. That script
 * also copies this file to `dist/adapters/cli/`, where it runs.
 */
import type * as Program from './program.js';

/** What `client-program.ts` answers. Its bundle contains its packages, and so starts faster. */
const ofClient = [
  ...['--version', '-V', 'put', 'set', 'get', 'delete', 'list', 'txn', 'watch'],
  ...['tables', 'run', 'hold', 'resume', 'retry', 'cancel', 'skip', 'dismiss'],
  ...['status', 'add', 'remove', 'transfer', 'snapshot'],
];

const bundle = ofClient.includes(process.argv[2] ?? '') ? 'client' : 'library';
const { main } = (await import(`../../bundles/${bundle}/program.js`)) as typeof Program;
await main();
