/** Runs the section "Deadlines and outside calls" of docs/guides/operator.md, on both levels. */
import type { Observable } from 'rxjs';
import { mergeMap, Subject, throwError, timer } from 'rxjs';
import { afterAll, describe, expect, it } from 'vitest';
import { whileLeader } from '../../adapters/node/recipes/while-leader.js';
import { ReplicaCluster } from '../../adapters/tools/testing/replica-cluster.js';
import { marbles } from '../marbles.js';
import { loops, timing } from '../node/recipes/loops.js';
import { errorsOf, Snippets } from '../snippets.js';

interface Order {
  readonly id: string;
  readonly status: string;
  readonly dueAt: number;
}
type Orders = Record<string, Order>;
type Ship = (key: string) => Observable<unknown>;
interface Shop {
  readonly state$: Observable<Orders>;
  readonly dispatch$: (order: Order) => Observable<boolean>;
}
interface Program {
  readonly rules: {
    readonly initialState: Orders;
    readonly reducer: (orders: Orders, order: Order) => { state: Orders; result: boolean };
  };
  readonly work: (shop: Shop, ship: Ship) => Observable<string>;
}
interface Level {
  readonly cut$: Subject<readonly string[]>;
  readonly shop: (id: string) => Shop;
  readonly leader: (id: string) => Parameters<typeof whileLeader>[0];
}

const page = new Snippets('docs/guides/operator.md', 'leader-work');
const section = page.text.split(/^## /m).find((each) => each.startsWith('Deadlines')) ?? '';
const block = (language: string): string =>
  section.split(`\`\`\`${language}\n`)[1]?.split('```')[0] ?? '';
const line = (name: string): string => /-\S+/.exec(block('text').split(name)[1] ?? '')?.[0] ?? '';
const { rules, work } = await page.start<Program>(block('ts'), 'orders');

afterAll(() => page.remove());

const levels: Record<string, () => Level> = {
  replicas() {
    const { node, cut$ } = new ReplicaCluster({ ...rules, ...timing });
    return { cut$, shop: node, leader: node };
  },
  loops() {
    const { node, cut$ } = loops(rules);
    return { cut$, shop: (id) => node(id).machine, leader: (id) => node(id).action$ };
  },
};

it('the calls of whileLeader compile', () => {
  const program = `
    import { loop, shareNode } from 'rxraft';
    import { replica } from 'rxraft/replica';
    import { stateMachine } from 'rxraft/state-machine';
    import { rules, work, type Order } from './orders.js';
    declare function ship(key: string): Promise<Response>;
    declare const parts: Parameters<typeof loop<readonly Order[], Record<string, Order>>>;
    const node = replica({ ...rules, id: 'a', nodes: {}, folder: '' });
    const machine = stateMachine(rules);
    const action$ = loop(...parts).pipe(shareNode());`;
  const file = page.write(`${program}\n${block('js')}`, 'calls');
  expect(errorsOf([file])).toEqual([]);
});

describe.each(Object.entries(levels))('on %s', (_, start) => {
  it(
    'the next leader repeats the call with its key, and keeps the deadline',
    marbles((m) => {
      const { cut$, shop, leader } = start();
      const dueAt = line('work of b').indexOf('e');
      expect(dueAt).toBeGreaterThan(0);
      for (const id of ['1', '2']) {
        m.cold(line(`order ${id}`), { o: 'open', p: 'paid' })
          .pipe(mergeMap((status) => shop('a').dispatch$({ id, status, dueAt })))
          .subscribe();
      }
      m.cold(line('cut$'), { x: ['a'] }).subscribe(cut$);
      for (const id of ['a', 'b']) {
        const call$ = new Subject<string>();
        const ship: Ship = (key) => (call$.next(key), timer(5));
        const done$ = whileLeader(leader(id), () => work(shop(id), ship));
        m.expect(call$, '^ 99ms !').toBeObservable(line(`calls of ${id}`), { k: 'ship-1' });
        m.expect(done$, '^ 99ms !').toBeObservable(id === 'b' ? line('work of b') : '', {
          s: 'shipped',
          e: 'expired',
        });
      }
    }),
  );

  it(
    'a call that fails is repeated, and a paid order does not expire',
    marbles((m) => {
      const { shop, leader } = start();
      m.cold('------o--p', { o: 'open', p: 'paid' })
        .pipe(mergeMap((status) => shop('a').dispatch$({ id: '1', status, dueAt: 20 })))
        .subscribe();
      let calls = 0;
      const ship: Ship = () => (++calls === 1 ? throwError(() => new Error('503')) : timer(5));
      const done$ = whileLeader(leader('a'), () => work(shop('a'), ship));
      m.expect(done$, '^ 1100ms !').toBeObservable('1014ms s', { s: 'shipped' });
    }),
  );
});
