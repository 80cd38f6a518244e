/** The process that measures. `main.ts` starts it, and cleans up after it. */
import { command } from './command.js';

// SIGKILL ends `main.ts` without its cleanup, and does not reach this process group.
process.once('disconnect', () => process.kill(-process.pid, 'SIGKILL'));
process.channel?.unref();

try {
  await command().parseAsync();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}
