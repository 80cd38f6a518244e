/** Three processes share a setting. Each raises it every two seconds, and no change is lost. */
import { timer } from 'rxjs';
import { liveSettings, settings } from 'rxraft/recipes';
import { replica } from 'rxraft/replica';
import { place } from './nodes.mjs';

const node = replica({ ...place, ...settings });
const live = liveSettings(node, { limit: 10 });

live
  .value$('limit')
  .subscribe((limit) => console.log(`${place.id} works with a limit of ${limit}`));

const raise = async () => {
  const { value, version } = await live.read('limit');
  await live.set('limit', value + 1, version);
};

// Fails when another process changed it meanwhile, or without a leader. The next try comes soon.
timer(1000, 2000).subscribe(() => raise().catch(({ message }) => console.log(message)));

const stop = () => node.stop().then(() => process.exit());
process.once('SIGINT', stop).once('SIGTERM', stop);
