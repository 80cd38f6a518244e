/** What waits for a migration, and what goes on. See timeline.ts. */
import { defer, noop } from 'rxjs';
import { it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { AppCluster } from '../../../adapters/tools/index.js';
import { timeline } from './timeline.js';

/** `note` appends a digit to the table `held`, and a letter to the table `free`. */
function version(migrations = {}) {
  const tables = { held: table(z.string(), { migrations }), free: table(z.string()) };
  const { command, query, app } = defineApp({ user: z.string(), tables });
  return app({
    note: command.internal(z.string(), ({ db }, marble) => {
      const texts = /\d/.test(marble) ? db.held : db.free;
      texts.set('k', (texts.get('k') ?? '') + marble);
      return marble;
    }),
    plan: command(z.string(), ({ schedule }, marble) => schedule({}, 'note', marble)),
    text: query(z.enum(['held', 'free']), ({ db }, name) => db[name].get('k') ?? ''),
  });
}

/** The migration of `next` fails once, which holds up its table for ten seconds. */
function start() {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const cluster = new AppCluster(version(), { ids: ['a'], timeoutMs: 20_000, onError: noop });
  let runs = 0;
  const next = version({
    same: (old: string) => {
      runs += 1;
      if (runs === 1) throw new Error('not yet');
      return old;
    },
  });
  const ann = () => cluster.node('a').as('ann');
  const textOf = (name: 'held' | 'free') => defer(() => ann().query.text(name));
  return { cluster, next, ann, textOf };
}

it(
  'the commands of a user wait behind one whose table is migrated',
  timeline(1000, ({ ask, run, see, outcome$ }) => {
    const { cluster, next, ann } = start();
    run('--!^-------------', cluster, 'a', next);
    ask('-0---x1y---------', (marble) => ann().command.note(marble));
    see('-0---x-------(1y)', outcome$);
  }),
);

it(
  'the commands of the program pass those on a migrated table, which keep their order',
  timeline(1000, ({ ask, run, see, outcome$ }) => {
    const { cluster, next, textOf } = start();
    run('--!^----------------', cluster, 'a', next);
    ask('-0---(1x2y3z)-------', (marble) => cluster.node('a').command.note(marble));
    ask('-------------------q', () => textOf('held'));
    see('-0---(xyz)---(123)-A', outcome$, { A: '0123' });
  }),
);

it(
  'timers and queries on a migrated table wait, and those on other tables go on',
  timeline(1000, ({ act, run, see }) => {
    const { cluster, next, ann, textOf } = start();
    run('--!^-------------', cluster, 'a', next);
    act('-0----12x--------', (marble) => ann().command.plan(marble));
    see('----(^.)x--------', textOf('free'));
    see('----^--------(0A)', textOf('held'), { A: '012' });
  }),
);
