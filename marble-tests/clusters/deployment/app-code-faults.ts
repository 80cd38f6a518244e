/** Slow, looping and crashing code in commands, timers and migrations. All else must go on. */
import { firstValueFrom } from 'rxjs';
import { AppError, codes } from '../../../adapters/data/app/wire/errors.js';
import type { AppCluster } from './app-faults.js';
import { anyPage, succeeds } from './app-faults.js';
import type { Behavior } from './app-program.js';
import { fileCount } from './app-program.js';
import type { Member } from './cluster.js';

type Kind = 'slow' | 'looping' | 'crashing';

/** One unannounced, one behind other work in a batch, and two of its own. */
const maxRuns = 4;

/** A loop is a run that ends just beyond the limit, where the watchdog stops a real one. */
function behaviorOf({ random }: AppCluster, kind: Kind): Behavior {
  return { slow: random.between(1500, 8000), looping: 10_020, crashing: 'crash' as const }[kind];
}

/** Checks how often the code of `inject` runs, how many leaders it costs, and its report. */
async function contained(
  cluster: AppCluster,
  kind: Kind,
  name: string,
  inject: () => Promise<unknown>,
): Promise<void> {
  const { terms, runs, warnings, errors } = cluster.workload;
  const before = { leaders: terms.size, runs: runs.length };
  cluster.workload.hasOnlyBadCode = true;
  await inject();
  const reports = kind === 'slow' ? warnings : errors;
  await cluster.until(`a report names ${name}`, () => reports.some((text) => text.includes(name)));
  await cluster.recover();
  await cluster.applied(30, cluster.members);
  const [lost, count] = [terms.size - before.leaders, runs.length - before.runs];
  cluster.hold(count >= 1 && count <= maxRuns, `${name} runs ${count} times`);
  cluster.hold(kind !== 'slow' || lost <= 1, `${name} costs ${lost} leaders`);
}

function inCommand(cluster: AppCluster, kind: Kind): Promise<void> {
  const [name, behavior] = [`${kind}Command` as const, behaviorOf(cluster, kind)];
  const page = anyPage(cluster);
  const send = () => cluster.workload.send(page, (id) => page.api.command[name]({ id, behavior }));
  return contained(cluster, kind, name, async () => {
    const outcome = await cluster.run(send, page.process);
    const got = outcome instanceof AppError ? `${outcome.code}, ${outcome.outcome}` : 'a result';
    const wanted = kind === 'slow' ? 'a result' : `${codes.aborted}, notApplied`;
    cluster.hold(got === wanted, `${name} ends with ${got}`);
  });
}

async function inTimer(cluster: AppCluster, kind: Kind): Promise<void> {
  const [name, behavior] = [`${kind}Timer`, behaviorOf(cluster, kind)];
  const { ledger } = cluster.workload.model;
  if (kind !== 'slow') ledger.onNotApplied(name);
  await contained(cluster, kind, name, async () => {
    await succeeds(cluster, (command, id) => command.later({ id, name, behavior }));
    if (kind === 'slow') await cluster.until('the timer fires', () => ledger.isApplied(name));
  });
  // It would run again after a minute, during another fault.
  if (kind !== 'slow') await succeeds(cluster, (command, id) => command.cancelBad(id));
}

/** A slow migration is slow in sum. The others are corrected after their report. */
export async function inMigration(cluster: AppCluster, kind: Kind): Promise<void> {
  const { workload, members, random } = cluster;
  const name = `${kind}Migration`;
  const deploy = async (behavior: Behavior): Promise<void> => {
    workload.migrations = { ...workload.migrations, [name]: behavior };
    await cluster.down(...members);
    for (const member of members) cluster.start(member);
    await cluster.elected();
  };
  await succeeds(cluster, (command, id) => command.resetFiles(id));
  if (kind !== 'slow')
    await contained(cluster, kind, name, () => deploy(behaviorOf(cluster, kind)));
  await deploy(kind === 'slow' ? random.between(60, 400) : 0);
  const leaders = workload.terms.size;
  const { api, process } = anyPage(cluster);
  const files = await cluster.run(() => firstValueFrom(api.query.files()), process);
  const migrated = files.filter((names) => names.join() === name).length;
  const lost = workload.terms.size - leaders;
  cluster.hold(migrated === fileCount, `${name} leaves ${JSON.stringify(files)}`);
  cluster.hold(lost <= 1, `${name} costs ${lost} leaders`);
}

/** Followers wait this long for a leader that repeats interrupted work: see `maxRunMs`. */
const longPatienceMs = 12_000;

/** In a rolling deploy, two leaders in a row are lost during a sound migration. */
async function interruptMigration(
  cluster: AppCluster,
  how: 'freeze' | 'isolate',
  name = `${how}Migration`,
): Promise<void> {
  const { workload, system } = cluster;
  await succeeds(cluster, (command, id) => command.resetFiles(id));
  workload.migrations = { ...workload.migrations, [name]: 45 };
  const first = cluster.any(await cluster.elected());
  const redeploy = async (member: Member): Promise<void> => {
    cluster.end(member, 'stop');
    await cluster.ended(member);
    cluster.start(member);
  };
  await redeploy(first);
  const [begin, errors] = [system.now, workload.errors.length];
  for (let losses = 0; losses < 2; losses += 1) {
    const { length } = workload.runs;
    await cluster.until('the migration goes on', () => workload.runs.length > length);
    const leaders = workload.terms.size;
    cluster[how](first);
    await cluster.until('another node leads', () => workload.terms.size > leaders);
    cluster.heal();
    await cluster.until('the lost leader follows', () => first.status?.role === 'follower');
  }
  for (const member of cluster.others(first)) await redeploy(member);
  const { api, process } = anyPage(cluster);
  const files = await cluster.run(() => firstValueFrom(api.query.files()), process);
  const migrated = files.filter((names) => names.join() === name).length;
  cluster.hold(migrated === fileCount, `${name} leaves ${JSON.stringify(files)}`);
  cluster.hold(workload.errors.length === errors, `${name} is reported as a failure`);
  // Each loss may hit repeated work of the clients. The migration must cause no such wait.
  const limitMs = longPatienceMs * (cluster.hasClients ? 3 : 1);
  cluster.hold(system.now - begin < limitMs, `the deploy takes ${system.now - begin} virtual ms`);
}

async function interruptQuietMigration(cluster: AppCluster): Promise<void> {
  await cluster.pause();
  await cluster.until('all mails are sent', () => cluster.workload.hasSentMails);
  await interruptMigration(cluster, 'freeze', 'quietMigration');
}

export const migrationFaults = {
  'two frozen leaders': (cluster: AppCluster) => interruptMigration(cluster, 'freeze'),
  'two cut-off leaders': (cluster: AppCluster) => interruptMigration(cluster, 'isolate'),
  'two frozen leaders without clients': interruptQuietMigration,
};

export const codeFaults = Object.fromEntries(
  (['slow', 'looping', 'crashing'] as const).flatMap((kind) =>
    Object.entries({ command: inCommand, timer: inTimer, migration: inMigration }).map(
      ([place, inject]) =>
        [`a ${kind} ${place}`, (cluster: AppCluster) => inject(cluster, kind)] as const,
    ),
  ),
);
