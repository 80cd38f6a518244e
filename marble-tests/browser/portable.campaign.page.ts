/** Repeats the unit tests of the code that pages import. */
/// <reference types="vite/types/importMeta.d.ts" />
import { describe } from 'vitest';

const files = import.meta.glob([
  '../{lib,paper,determinism,codec,state-machine}/*.test.ts',
  // These tests need modules of Node.
  '!../**/*.slow.test.ts',
  '!../codec/large-state.test.ts',
  '!../lib/status.test.ts',
  '!../state-machine/{buffers,bursts,command-at-the-call,heap-guard,realms}.test.ts',
  '!../state-machine/{same-command,same-state,trial,turns}.test.ts',
  '../clock/{clock,hidden-tab,turn-scheduler}.test.ts',
  '../storage/{group-commit,memory-store}.test.ts',
  '../network/{channel,memory}-network.test.ts',
  '../trace/trace-adapter.test.ts',
  '../node/{rpc/request-manager,reducer/observe-diagrams,recipes/locks}.test.ts',
]);

describe.each(Object.entries(files))('%s', async (_, load) => {
  await load();
});
