/** What runs while a restored app is on hold, and after it. See timeline.ts. */
import { EMPTY, Subject } from 'rxjs';
import { it, vi } from 'vitest';
import { z } from 'zod';
import { editCall } from '../../adapters/app/admin/edits.js';
import type { Target } from '../../adapters/app/client/api.js';
import { targetOf } from '../../adapters/app/client/api.js';
import { ownKeys } from '../../adapters/app/data/layout.js';
import type { App, When } from '../../adapters/app/index.js';
import { resumeCall } from '../../adapters/app/leader/hold.js';
import { noValue } from '../../adapters/store/index.js';
import { AppCluster } from '../../adapters/testing/index.js';
import { app, procedures, task } from './journal.js';
import { timeline } from './timeline.js';

class HeldCluster<A extends App> extends AppCluster<A> {
  constructor(program: A) {
    vi.spyOn(console, 'warn').mockReturnValue();
    super(program);
    for (const { runtime } of this.sessions.values()) {
      runtime.state.store.keyspace.put({
        key: ownKeys.hold,
        value: noValue,
        revision: 1,
        expiry: 0,
      });
    }
  }
}

function start() {
  const mailed$ = new Subject<string>();
  const mail = task(z.string(), (_, letter) => {
    mailed$.next(letter);
    return EMPTY;
  });
  const cluster = new HeldCluster(app({ ...procedures, mail }));
  const ann = cluster.connect('ann', ['b']);
  const { calls } = targetOf(cluster.node('b').command) as Target;
  return {
    cluster,
    ann,
    mailed$,
    plan: (when: When, name: string) => (letter: string) => ann.command.plan([when, name, letter]),
    resume: () => calls.command(resumeCall, null),
    edit: (type: string, key: string) => () =>
      calls.command(editCall, [{ type, table: '$timers', key }]),
  };
}

it(
  'commands and queries work, but timers and tasks wait for resume, also after a failover',
  timeline(1000, ({ act, ask, cut, see, outcome$ }) => {
    const { cluster, ann, mailed$, plan, resume } = start();
    act('-t-------', plan({}, 'note'));
    act('-m------n', plan({}, 'mail'));
    act('--c------', ann.command.note);
    cut('---a-.---', cluster);
    ask('------rr-', resume);
    see('------yn-', outcome$, { y: true, n: false });
    see('.-c---t--', ann.query.last());
    see('------m-n', mailed$);
  }),
);

it(
  'an operator cancels a task and skips the due firings of a cron, and the rest runs',
  timeline(1000, ({ act, see }) => {
    const { mailed$, plan, resume, edit } = start();
    act('-x-------', plan({ key: 'x' }, 'mail'));
    act('-s-------', plan({ key: 's', cron: '2,3,8 * * * * *' }, 'mail'));
    act('-k-------', plan({ key: 'k', cron: '2 * * * * *' }, 'mail'));
    act('----c----', edit('cancel', 'mail/x'));
    act('----ss---', edit('skip', 'mail/s'));
    act('------r--', resume);
    see('------k-s', mailed$);
  }),
);
