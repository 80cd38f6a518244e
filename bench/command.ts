/** The command `npm run bench -- [parts…]`. */
import { writeFileSync } from 'node:fs';
import { Command, Option } from 'commander';
import { appPart } from './app/part.js';
import { deletionsPart } from './archive/deletions-part.js';
import { archiveFilesPart } from './archive/files-part.js';
import { archivePart } from './archive/part.js';
import { boardPart } from './board/part.js';
import { capacityPart } from './capacity/part.js';
import { chart } from './chart.js';
import { clusterPart, dispatchPart, nodesPart, readsPart, valuesPart } from './cluster/part.js';
import { recordPart, selectPart } from './cluster/switched-parts.js';
import { corePart } from './core/part.js';
import { crowdPart } from './crowd/part.js';
import { floodPart } from './flood/part.js';
import { growthPart } from './growth/part.js';
import { importPart } from './import/part.js';
import { librariesPart } from './libraries/part.js';
import { describeMachine, machineInfo, watchStealTime } from './machine.js';
import { largePart } from './on-disk/large-part.js';
import { loadPart } from './on-disk/load-part.js';
import { restartPart } from './on-disk/restart-part.js';
import { operatorPart } from './operator/part.js';
import { ordersPart } from './orders/part.js';
import type { Part } from './part.js';
import { relayPart } from './relay/part.js';
import { Reporter } from './reporter.js';
import type { Effort } from './rounds.js';
import { full, quick } from './rounds.js';
import type { Row } from './row.js';
import { sizePart } from './size/part.js';
import { snapshotsPart } from './size/snapshots-part.js';
import { launchPart } from './start/launch-part.js';
import { startPart } from './start/part.js';
import { storePart } from './store/part.js';
import { table } from './table.js';
import { transfersPart } from './transfers/part.js';
import { triggersPart } from './triggers/part.js';

interface Options {
  readonly quick: boolean;
  readonly json: boolean;
  readonly peers: boolean;
  readonly rounds?: number;
  readonly states?: readonly string[];
  readonly svg?: string;
}

export const parts: readonly Part[] = [
  ...[corePart, operatorPart, librariesPart, clusterPart, readsPart, valuesPart, nodesPart],
  ...[dispatchPart, selectPart, recordPart, growthPart, startPart, launchPart],
  ...[
    storePart,
    appPart,
    boardPart,
    crowdPart,
    relayPart,
    transfersPart,
    ordersPart,
    archivePart,
    archiveFilesPart,
    deletionsPart,
    capacityPart,
    importPart,
    triggersPart,
    restartPart,
    loadPart,
    largePart,
    sizePart,
    snapshotsPart,
    floodPart,
  ],
];

/** Throws an Error for an unknown name. */
export function partsNamed(names: readonly string[]): readonly Part[] {
  const known = parts.map((part) => part.name);
  const wrong = names.find((name) => !known.includes(name));
  if (wrong !== undefined)
    throw new Error(`unknown part ${wrong}: the parts are ${known.join(', ')}`);
  return names.length === 0 ? parts : parts.filter((part) => names.includes(part.name));
}

export function command(): Command {
  const listed = parts.map(({ name, about }) => `  ${name.padEnd(15)}${about}`).join('\n');
  return new Command('bench')
    .description('Measures rxraft and what it is compared with, in alternating rounds.')
    .argument('[parts...]', 'the parts to measure; default: all')
    .option('--quick', 'few and short rounds', false)
    .option('--json', 'print the results as JSON', false)
    .option('--peers', 'also measure hashicorp/raft, noraft, etcd and Postgres', false)
    .addOption(new Option('--rounds <number>', 'the number of measured rounds').argParser(roundsOf))
    .option(
      '--states <states...>',
      'for size, snapshots, restart, load and large: KEYSxVALUE_BYTES, as in 5000x1000',
    )
    .option('--svg <file>', 'write a chart to this file')
    .addHelpText('after', `\nParts:\n${listed}`)
    .action(async (names: string[], options: Options) => run(partsNamed(names), options));
}

/** Throws an Error unless the text is a whole number from 1 on. */
export function roundsOf(text: string): number {
  if (!/^[1-9]\d{0,4}$/.test(text))
    throw new Error(`--rounds ${text}: must be a whole number of at least 1`);
  return Number(text);
}

/** From this steal time on, maximum latencies are unreliable. */
const noisyPercent = 2;

async function run(chosen: readonly Part[], options: Options): Promise<void> {
  const reporter = new Reporter();
  const rows: Row[] = [];
  const notes: string[] = [];
  for (const part of chosen) {
    const stealTime = watchStealTime();
    const measured = await part.run({
      effort: effortOf(options),
      peers: options.peers,
      states: options.states,
      progress: (text) => reporter.progress(part.name, text),
      note: (text) => notes.includes(text) || notes.push(text),
    });
    reporter.clear();
    const percent = Math.round(stealTime());
    if (percent >= noisyPercent) {
      notes.push(`The machine was not quiet during ${part.name}: ${percent} % steal time.`);
    }
    rows.push(...measured);
    if (options.json) continue;
    console.log(`\n${part.name}: ${part.about}\n`);
    for (const line of table(measured)) console.log(`  ${line}`);
  }
  const info = machineInfo();
  const machine = describeMachine(info);
  if (options.svg !== undefined) writeFileSync(options.svg, chart(rows, machine));
  if (options.json) {
    console.log(JSON.stringify({ machine: info, quick: options.quick, notes, rows }, null, 2));
    return;
  }
  console.log(`\nMeasured on ${machine}.`);
  for (const note of notes) console.log(note);
}

function effortOf({ quick: isQuick, rounds }: Options): Effort {
  const effort = isQuick ? quick : full;
  return rounds === undefined ? effort : { ...effort, rounds };
}
