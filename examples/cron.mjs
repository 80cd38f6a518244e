/** Three processes have one schedule, and each job runs once. Kill the process that runs them. */
import { map, timer } from 'rxjs';
import { jobs, runOnce, whileLeader } from 'rxraft/recipes';
import { replica } from 'rxraft/replica';
import { place } from './nodes.mjs';

const node = replica({ ...place, ...jobs });

// Numbered by the time, so that the next leader runs what this one has missed.
const second$ = timer(0, 1000).pipe(map(() => Math.floor(Date.now() / 1000)));
const report = async (second) => `report ${second}`;
runOnce(node, 'report', second$, report).subscribe((line) => console.log(line)); // report 1790000000

whileLeader(node, async ({ term }) => `${place.id} leads in term ${term}`) // a leads in term 3
  .subscribe((line) => console.log(line));

const stop = () => node.stop().then(() => process.exit());
process.once('SIGINT', stop).once('SIGTERM', stop);
