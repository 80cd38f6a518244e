/** HTTP requests with mutated targets, headers and bodies. */
import { anonymous } from '../../../adapters/node/rpc/identity.js';
import type { Answer, Request } from '../../../adapters/data/key-value/protocol.js';
import { etagOf } from '../../../adapters/data/key-value/server/http/conditions.js';
import { storeRoutes } from '../../../adapters/data/key-value/server/http/routes.js';
import { refuseNavigation, refusePage } from '../../../adapters/node/server/access.js';
import { targetOf } from '../../../adapters/node/server/request.js';
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { FuzzTarget, Outcome } from '../target.js';
import { forValues, Violation } from '../target.js';
import { mutateText } from '../mutate.js';

const value = Uint8Array.from([118, 118]);

const methods = ['GET', 'HEAD', 'PUT', 'DELETE'];
const urls = ['/kv/color', '/kv/color?stale', '/kv/color?if=vv', '/kv/color?if-absent'];
const headers: readonly Readonly<Record<string, string>>[] = [
  { host: '127.0.0.1:7101' },
  { host: 'localhost:7101', 'if-match': etagOf(value) },
  { host: '[::1]:7101', 'if-none-match': '*' },
  { host: '127.0.0.1:7101', 'sec-fetch-site': 'none' },
  { host: '127.0.0.1:7101', origin: 'http://127.0.0.1:7101', 'content-encoding': 'identity' },
];

interface HttpInput {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

function mutated(random: Random, text: string): string {
  return random.chance(0.3) ? mutateText(random, text) : text;
}

export const httpTarget: FuzzTarget<HttpInput> = {
  ...forValues,
  name: 'requests of HTTP',
  weight: 4,
  generate(random) {
    const valid = Object.entries(random.pick(headers) ?? {});
    return {
      method: random.pick(methods) ?? 'GET',
      url: mutated(random, random.pick(urls) ?? '/'),
      headers: Object.fromEntries(valid.map(([name, text]) => [name, mutated(random, text)])),
      body: mutated(random, 'vv'),
    };
  },
  async run({ method, url, headers, body }): Promise<Outcome> {
    const rules = { origins: [], addresses: () => [] };
    if (refusePage(headers, rules) !== null || refuseNavigation(headers) !== null) return 'refused';
    const target = targetOf(url);
    if ('status' in target || !target.path.startsWith('/kv/')) return 'refused';
    const { path, query } = target;
    let changes = 0;
    const answer = async (request: Request): Promise<Answer> => {
      if (request.type !== 'command') return { type: 'value', value };
      changes += 1;
      return { type: 'done' };
    };
    const [route] = storeRoutes(() => ({
      ask: answer,
      hasTransactions: false,
      history: () => null,
      watch: () => null,
    }));
    const reply = await route.handle({
      who: anonymous(),
      method,
      rest: path.slice('/kv/'.length),
      query,
      headers,
      body: Buffer.from(body),
    });
    if (!(reply.status >= 200 && reply.status < 600))
      throw new Violation(`the status ${reply.status} is invalid`);
    const reads = method === 'GET' || method === 'HEAD';
    if (changes > (reads ? 0 : 1)) throw new Violation(`${method} has changed ${changes} times`);
    if (changes === 1 && reply.status >= 300)
      throw new Violation('a refused request has changed a key');
    return reply.status < 300 ? 'accepted' : 'refused';
  },
};
