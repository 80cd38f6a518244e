/** Options from the command line and the environment, and targets of HTTP requests. */
import { keyOf, UsageError } from '../../../adapters/tools/cli/shell/input.js';
import {
  nodeOptions,
  startMembers,
  type NodeFlags,
} from '../../../adapters/tools/cli/serve/node-options.js';
import { targetOf } from '../../../adapters/node/server/request.js';
import type { FuzzTarget } from '../target.js';
import { outcomeOf, forValues, Violation } from '../target.js';
import { mutateText } from '../mutate.js';

const flags: readonly Record<string, string>[] = [
  { id: 'a', data: 'd', listen: '127.0.0.1:7101', peers: 'b=127.0.0.1:2,c=[::1]:3' },
  { id: 'n1', data: './data/n1', listen: 'localhost:80', cluster: 'x', peers: 'b=h.example:9' },
];
const ports = ['7101,7102,7103', '1'];
const keys = ['color', 'deadbeef', '00ff'];

interface CommandLineInput {
  readonly flags: Record<string, string>;
  readonly ports: string;
  readonly key: string;
}

export const commandLineTarget: FuzzTarget<CommandLineInput> = {
  ...forValues,
  name: 'command line',
  weight: 6,
  generate(random) {
    const mutated = Object.entries(random.pick(flags) ?? {}).map(([name, text]) => [
      name,
      random.chance(0.4) ? mutateText(random, text) : text,
    ]);
    return {
      flags: Object.fromEntries(mutated) as Record<string, string>,
      ports: mutateText(random, random.pick(ports) ?? ''),
      key: mutateText(random, random.pick(keys) ?? ''),
    };
  },
  run(input) {
    outcomeOf(() => startMembers(input.ports), UsageError);
    outcomeOf(() => keyOf(input.key, true), UsageError);
    return outcomeOf(() => {
      const { id, cluster, nodes } = nodeOptions(input.flags as unknown as NodeFlags);
      const isWhole = cluster !== '' && Object.hasOwn(nodes, id);
      if (!isWhole) throw new Violation(`a node without a cluster: ${cluster} ${id}`);
    }, UsageError);
  },
};

const urls = ['/kv/color', '/kv/a%2Fb?stale&if=%22x%22', '/status', '/?a=1&b=2'];

export const urlsTarget: FuzzTarget<string> = {
  ...forValues,
  name: 'targets of HTTP',
  weight: 6,
  generate: (random) => mutateText(random, mutateText(random, random.pick(urls) ?? '/')),
  run: (url) => ('status' in targetOf(url) ? 'refused' : 'accepted'),
};
