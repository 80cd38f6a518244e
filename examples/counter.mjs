/**
 * Three processes share a counter, and each adds one every second. Kill one: the others go on.
 * `npx rxraft status --nodes 127.0.0.1:7001` shows them, and http://127.0.0.1:7001 is their
 * dashboard.
 */
import { interval, exhaustMap } from 'rxjs';
import { replica } from 'rxraft/replica';
import { place } from './nodes.mjs';

const reducer = (sum, { add }) => ({ state: sum + add, result: sum + add });
const counter = replica({ ...place, reducer, initialState: 0 });

counter.leader$.subscribe((leader) => console.log(leader ? `${leader} leads` : 'no leader'));
counter.state$.subscribe((sum) => console.log(`the sum is ${sum}`)); // on every node
interval(1000)
  .pipe(exhaustMap(() => counter.dispatch({ add: 1 }).catch((error) => error.message)))
  .subscribe((result) => console.log(`I added one: ${result}`)); // I added one: 42

const stop = () => counter.stop().then(() => process.exit());
process.once('SIGINT', stop).once('SIGTERM', stop);
