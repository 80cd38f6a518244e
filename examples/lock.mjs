/** Three processes take turns with a lock. Each prints for two seconds, with a token of its own. */
import { setTimeout as sleep } from 'node:timers/promises';
import { repeat } from 'rxjs';
import { locks, whileLocked } from 'rxraft/recipes';
import { replica } from 'rxraft/replica';
import { place } from './nodes.mjs';

const node = replica({ ...place, ...locks });

/** The signal ends it at once when the lock is lost. */
async function print({ token, signal }) {
  console.log(`${place.id} prints, with token ${token}`);
  await sleep(2000, null, { signal });
}

whileLocked(node, 'printer', print)
  .pipe(repeat({ delay: 100 }))
  .subscribe();

const stop = () => node.stop().then(() => process.exit());
process.once('SIGINT', stop).once('SIGTERM', stop);
