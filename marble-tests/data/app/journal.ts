/** The app of the diagrams. Each user has a text, to which `note` appends a letter. */
import type { Observable } from 'rxjs';
import { defer, mergeMap, pairwise, startWith, Subject } from 'rxjs';
import { z } from 'zod';
import type { AppClient } from '../../../adapters/data/app/client/connect.js';
import type { App, When } from '../../../adapters/data/app/index.js';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import type { AppClusterOptions } from '../../../adapters/tools/index.js';
import { AppCluster } from '../../../adapters/tools/index.js';

export const { command, task, query, app } = defineApp({
  user: z.string(),
  tables: { texts: table(z.string()) },
});

export const procedures = {
  /** After its write, it refuses the letter R, and throws at E. */
  note: command(z.string(), ({ db, user }, letter) => {
    db.texts.set(user, (db.texts.get(user) ?? '') + letter);
    if (letter === 'R') throw new Refused('no');
    if (letter === 'E') throw new Error('broken');
    return letter;
  }),
  /** Sets a timer for each letter. */
  plan: command(z.custom<[When, string, string]>(), ({ schedule }, [when, name, letters]) => {
    for (const letter of letters) schedule(when, name, letter);
  }),
  cancel: command(z.string(), ({ cancel }, key) => cancel('note', key)),
  text: query(({ db, user }) => db.texts.get(user) ?? ''),
  last: query(({ db, user }) => db.texts.get(user)?.at(-1) ?? ''),
};
const journal = app(procedures);

export const disksOf = (ms: number): AppClusterOptions => ({ writeMs: { a: ms, b: ms, c: ms } });

/** Three nodes and ann's page on node b. `program` may have more procedures than the journal. */
export function startJournal(options: AppClusterOptions = {}, program: App = journal) {
  const report$ = new Subject<string>();
  const cluster = new AppCluster(program as typeof journal, {
    onError: (error, source) => report$.next(`${source}: ${(error as Error).message}`),
    ...options,
  });
  const ann = cluster.connect('ann', ['b']);
  const plan =
    (when: When, name = 'note') =>
    (letters: string) =>
      ann.command.plan([when, name, letters]);
  // Each subscription opens a page, which begins with the letters that are already there.
  const noted$ = defer(() => lettersOf(cluster.connect('ann', ['b'])));
  return { cluster, ann, plan, noted$, report$: report$.asObservable() };
}

/** Emits each appended letter, or the whole text if it does not continue the last one. */
function lettersOf(page: AppClient<typeof journal>): Observable<string> {
  return page.query.text().pipe(
    startWith(''),
    pairwise(),
    mergeMap(([old, text]) => (text.startsWith(old) ? text.slice(old.length) : [`now ${text}`])),
  );
}
