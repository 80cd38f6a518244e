/** Dispatches many commands without an effect, so that older request ids are removed. */
import { lastValueFrom, mergeMap, range } from 'rxjs';

/** The number of commands in flight. */
const atOnce = 500;

/**
 * Dispatches `count` commands with results of `size` bytes, and stops at the first failure. Returns
 * one of `every` acknowledged commands with its result.
 */
export async function fill(keys, { name, count, size, every }) {
  const samples = [];
  const dispatched$ = range(0, count).pipe(
    mergeMap(async (at) => {
      const command = { id: `${name}-${at}`, type: 'fill', size };
      const { version, digest, bytes } = await keys.dispatch(command, { requestId: command.id });
      if (at % every === 0) samples.push({ command, version, digest, bytes });
    }, atOnce),
  );
  await lastValueFrom(dispatched$).catch(() => undefined);
  return samples;
}
