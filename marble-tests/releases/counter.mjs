/** A program with `replica()`, written against the release. It takes flags of `rxraft node`. */
import { replica } from 'rxraft/replica';

const flag = (name) => process.argv.find((_, at) => process.argv[at - 1] === `--${name}`);
const peers = [`${flag('id')}=${flag('listen')}`, ...(flag('peers')?.split(',') ?? [])].sort();

const node = replica({
  id: flag('id'),
  nodes: Object.fromEntries(peers.map((peer) => peer.split('='))),
  cluster: flag('cluster'),
  folder: flag('data'),
  snapshotEvery: { entries: 20 },
  reducer(sum, by) {
    if (by < 0) throw new RangeError('a negative step');
    return { state: sum + by, result: sum + by };
  },
  initialState: 0,
});
// Without an error handler, a failure of the node ends the process.
node.state$.subscribe();
process.once('SIGTERM', () => node.stop());
