/**
 * The latency of a client with a certificate, while others flood all nodes. The attackers also take
 * processor time from the nodes, which attackers on other machines would not. So the baseline is a
 * second cluster on this machine, which they don't attack.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { askStatus } from '../../adapters/node/server/ask-node.js';
import {
  Certificates,
  certifiedWebSocket,
} from '../../adapters/node/server/security/certificates.js';
import { runLoad, smallValues } from '../cluster/load.js';
import { eventually, nodeProcess } from '../cluster/node-process.js';
import { inFolder } from '../cluster/part.js';
import type { RxraftNode } from '../cluster/rxraft.js';
import { programs, startNodes } from '../cluster/rxraft.js';
import type { Context, Part } from '../part.js';
import type { Row } from '../row.js';
import { rowOf } from '../row.js';
import { floods } from './floods.js';

const attacker = fileURLToPath(new URL('attacker.js', import.meta.url));

export const floodPart: Part = {
  name: 'flood',
  about: 'p99 of four clients with a certificate, during ten minutes of floods by others',
  run: (context) => inFolder((folder) => measure(folder, context)),
};

async function measure(folder: string, { effort, progress }: Context): Promise<Row[]> {
  const [certs, wrongCerts] = [join(folder, 'certs'), join(folder, 'wrong')];
  const [rxraft = ''] = programs.keyValue;
  const peers = [1, 2, 3].map((at) => `n${at}=127.0.0.1:${at}`).join();
  for (const each of [certs, wrongCerts]) {
    execFileSync(process.execPath, [rxraft, 'certs', each, '--peers', peers]);
  }
  const webSocket = certifiedWebSocket(join(certs, 'operator'));
  const tls = new Certificates(join(certs, 'operator')).dial();
  const start = (name: string): Promise<RxraftNode[]> =>
    startNodes(join(folder, name), { flagsOf: (id) => ['--certs', join(certs, id)] });
  const [nodes, bystanders] = [await start('attacked'), await start('bystander')];
  const processes = [...nodes, ...bystanders].map((node) => node.process);
  const findLeader = (among: readonly RxraftNode[]) =>
    eventually(async () => {
      const all = await Promise.all(
        among.map(({ address }) => askStatus(address, 1500, undefined, tls)),
      );
      return (
        all.flatMap((each) => ('role' in each && each.role === 'leader' ? each : []))[0] ?? null
      );
    });
  try {
    const [attacked, bystander] = [await findLeader(nodes), await findLeader(bystanders)];
    const seconds = 20 * effort.share;
    const p99Of = async ({ address }: { readonly address: string }): Promise<number> =>
      (await runLoad(address, { ...smallValues, work: 'put', clients: 4, seconds }, webSocket))
        .p99Ms;
    progress('without a flood');
    for (const each of [attacked, bystander]) await p99Of(each);
    const idleMachine = await p99Of(attacked);
    const ports = nodes.map((node) => node.address.replace(/.*:/, ''));
    // One process for each flood: a single one would be too slow to do harm.
    for (const flood of floods.keys()) {
      const args = [attacker, wrongCerts, flood, 60 + 4 * effort.rounds * seconds, ...ports];
      processes.push(nodeProcess(process.execPath, args.map(String)));
      // The start of a process takes CPU time that an attacker on another machine would not.
      await setTimeout(1000);
    }
    const ends = processes.map(({ ended }) => ended.then(() => NaN));
    const flooded: number[] = [];
    const usual: number[] = [];
    while (flooded.length < effort.rounds) {
      progress(`round ${flooded.length + 1} of ${effort.rounds}`);
      flooded.push(await Promise.race([p99Of(attacked), ...ends]));
      usual.push(await Promise.race([p99Of(bystander), ...ends]));
    }
    const more = {
      'worst round, ms': Math.max(...flooded),
      'before the flood, ms': idleMachine,
      elections: (await findLeader(nodes)).term - attacked.term,
    };
    const heading = { part: 'flood', case: 'a put, p99', unit: 'ms', more } as const;
    return [rowOf(heading, flooded, { name: 'not attacked', values: usual })];
  } finally {
    for (const each of processes) each.kill();
  }
}
