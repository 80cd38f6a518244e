/** How long a record of presence lasts. See timeline.ts. */
import { ignoreElements, map, Subject, switchMap, distinctUntilChanged } from 'rxjs';
import { it } from 'vitest';
import { AppCluster } from '../../../adapters/tools/index.js';
import { timeline } from './timeline.js';
import { tracker } from './tracker.js';

const viewers = { 1: 'ann 1', 2: 'ann 2', 3: 'ann 3', B: 'ann 1,ann 1' };

/** Ann's page is on node b, and bob watches on node c. */
function start() {
  const cluster = new AppCluster(tracker);
  const ann = cluster.connect({ name: 'ann' }, ['b']);
  const here$ = ann.query.here(1).pipe(ignoreElements());
  const viewers$ = cluster.connect({ name: 'bob' }, ['c']).query.viewers();
  return { cluster, ann, here$, viewers$ };
}

it(
  'each tab has a record, until half a second after it unsubscribes or closes',
  timeline(100, ({ act, see }) => {
    const { cluster, here$, viewers$ } = start();
    const tab = cluster.connect({ name: 'ann' });
    see('------^---!        ', here$);
    act('--------s----------', () => tab.query.here(1).subscribe());
    act('-------------c-----', tab.close);
    see('----.-1-B------1--.', viewers$, viewers);
  }),
);

it(
  'a record follows its input without a gap, and keeps its key',
  timeline(1000, ({ act, see }) => {
    const { ann, viewers$ } = start();
    const at$ = new Subject<number>();
    const newKey$ = at$.pipe(
      switchMap(ann.query.here),
      distinctUntilChanged(),
      map(() => 'k'),
    );
    act('-1-2-3', (at) => at$.next(Number(at)));
    see('.1-2-3', viewers$, viewers);
    see('-k----', newKey$);
  }),
);

it(
  'a record outlasts a failover',
  timeline(1000, ({ cut, see }) => {
    const { cluster, here$, viewers$ } = start();
    see('-^------------!', here$);
    cut('---a-----------', cluster);
    see('.1------------.', viewers$, viewers);
  }),
);

it(
  'a record goes within five seconds after its node is lost, and returns with the node',
  timeline(1000, ({ act, cut, see }) => {
    const { cluster, viewers$ } = start();
    act('-s------------', () => cluster.node('b').as({ name: 'ann' }).query.here(1).subscribe());
    cut('---b---------.', cluster);
    see('.1----.------1', viewers$, viewers);
  }),
);

it(
  'a record goes when its user loses the right',
  timeline(100, ({ act, ask, see, outcome$ }) => {
    const { cluster, ann, viewers$ } = start();
    const key$ = ann.query.here(1).pipe(map((key) => typeof key));
    act('---------b-----', () => cluster.node('a').command.setRole(['ann', 'banned']));
    ask('------s--------', () => key$);
    see('------k--F-----', outcome$, { k: 'string', F: 'forbidden: notApplied' });
    see('----.-1-------.', viewers$, viewers);
  }),
);
