/** Mutated requests of operators to `POST /app`, on a node in memory and in virtual time. */
import { Admin } from '../../../adapters/data/app/admin/admin.js';
import type { AdminRequest } from '../../../adapters/data/app/admin/route.js';
import { adminRoute } from '../../../adapters/data/app/admin/route.js';
import type { Sessions } from '../../../adapters/data/app/live/sessions.js';
import type { Identity } from '../../../adapters/node/rpc/identity.js';
import { withPrefix } from '../../../adapters/data/store/internal.js';
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { markers, vaultApp } from '../../node/server/security/vault.js';
import { AttachedApp } from '../attached-app.js';
import { texts } from '../dictionary.js';
import { mutateBytes, mutateValue } from '../mutate.js';
import type { FuzzTarget, Outcome } from '../target.js';
import { Violation } from '../target.js';

interface Post {
  readonly who: Identity;
  readonly body: Uint8Array;
}

const app = vaultApp(true);

const values = [
  '"taken"',
  '{"$date":"2030-01-31T08:00:00Z"}',
  '{"$bytes":"aGk="}',
  '{"$bigint":"12"}',
  '{"$number":"NaN"}',
  '{"$undefined":true}',
  '{"__proto__":{"a":1}}',
  '"\\ud800"',
  '['.repeat(200) + ']'.repeat(200),
  '['.repeat(20_000) + ']'.repeat(20_000),
];

/** The type makes the compiler ask for each new request, and for each new field. */
function validRequests(random: Random): { [R in AdminRequest as R['type']]: Required<R> } {
  const table = random.oneOf('notes', 'notes', 'vault', 'vault', '$timers', '$requests', '');
  const key = random.oneOf('k', 'k', 'remind/vault', 'k'.repeat(5000), random.pick(texts) ?? '');
  const prefix = `${table}/${key}`.slice(0, random.below(12));
  const consistency = random.oneOf('stale' as const, 'linearizable' as const);
  const lane = { requestId: `lane-${random.below(9)}`, sequence: random.below(3) };
  const value = random.pick(values) ?? '';
  const record = random.oneOf('{"text":"a"}', `{"text":${value}}`, `{"text":"b","more":${value}}`);
  const ifRevision = random.oneOf(undefined, undefined, 0, 1);
  const set = {
    type: 'set',
    table,
    key,
    record,
    ifRevision,
    skipsExisting: random.chance(0.5),
    keepsUnknown: random.chance(0.5),
  } as const;
  const other = {
    type: random.pick(['delete', 'retry', 'cancel', 'skip'] as const) ?? 'delete',
    table,
    key,
  };
  return {
    tables: { type: 'tables', consistency },
    schema: { type: 'schema', table },
    get: { type: 'get', table, key, consistency },
    list: {
      type: 'list',
      prefix,
      after: random.oneOf(undefined, `${table}/${key}`, 'vault/', 'z'),
      isReversed: random.chance(0.5),
      limit: random.oneOf(0, 1, 1000),
      consistency,
    },
    export: { type: 'export', prefix },
    exportTables: { type: 'exportTables', tables: [table] },
    secretTables: { type: 'secretTables' },
    edit: { type: 'edit', edits: [set, other, set].slice(random.below(3)), lane },
    dismiss: { type: 'dismiss', name: 'revenue', lane },
    allowMissed: { type: 'allowMissed', name: 'revenue', lane },
    import: {
      type: 'import',
      edits: [set, other, set].slice(random.below(3)),
      triggers: random.oneOf('all' as const, 'writes' as const, 'none' as const),
      progress: {
        revision: 1,
        stored: [table],
        equal: [],
        different: [],
        changed: [],
        created: [table],
      },
      lane,
    },
    hold: { type: 'hold', lane },
    resume: { type: 'resume', lane },
    cancelAll: {
      type: 'cancelAll',
      name: random.oneOf('remind', '$cron', '', key.slice(0, 64)),
      after: random.oneOf(undefined, key),
      lane,
    },
    run: {
      type: 'run',
      name: random.oneOf('read', 'search', 'fail', 'change', 'reset', '$edit'),
      input: random.oneOf('"notes"', '"vault"', value),
      user: random.oneOf('{"id":"ann"}', '{"id":"ann"}', `{"id":${value}}`, undefined),
      lane,
    },
  };
}

function anyPost(random: Random): Post {
  const role = random.pick(['read', 'write', 'admin'] as const) ?? 'read';
  const prefixes = role === 'admin' ? [] : random.oneOf([], [], ['notes/'], ['vault/', '$']);
  const valid = random.pick(Object.values(validRequests(random)));
  const request = random.chance(0.5) ? mutateValue(random, valid) : valid;
  const json = JSON.stringify(request ?? null, (_, each: unknown) =>
    typeof each === 'bigint' ? Number(each) : each,
  );
  const body = random.chance(0.1) ? mutateBytes(random, Buffer.from(json)) : Buffer.from(json);
  // Clients with different roles may have the same name.
  return { who: { name: 'ops', role, prefixes, address: '' }, body };
}

class OperatedApp extends AttachedApp<typeof app> {
  private readonly own = this.sessions.get('a') as Sessions;
  private readonly route = adminRoute((who) => new Admin(this.own, () => undefined, who));

  async check(post: Post): Promise<Outcome> {
    const { role, prefixes } = post.who;
    const [notes, vault] = [this.stored('notes/'), this.stored('vault/')];
    const { status, text } = await this.awaiting('the reply').settle(this.post(post));
    const hasNotes = prefixes.length === 0 || prefixes.includes('notes/');
    // The outcome of a request with the id of another one is unknown, which has the status 504.
    const hasFailed = status >= 500 && !text.includes('rxraft/invalid');
    const faults = {
      'is no result or typed refusal': hasFailed || text.includes('rxraft/internal'),
      'shows a secret': role !== 'admin' && text.includes(markers.vault),
      'shows a record of another prefix': !hasNotes && text.includes(markers.notes),
      'follows a forbidden change of a secret':
        this.stored('vault/') !== vault && (role !== 'admin' || status !== 200),
      'follows a forbidden change of a record':
        this.stored('notes/') !== notes && (role === 'read' || !hasNotes || status !== 200),
    };
    for (const [fault, isFound] of Object.entries(faults)) {
      if (isFound) throw new Violation(`this reply ${fault}: ${status} ${text.slice(0, 500)}`);
    }
    return status === 200 ? 'accepted' : 'refused';
  }

  async reset(): Promise<void> {
    const { reset } = this.node('a').command;
    await this.awaiting('a command').settle(Promise.all([reset('notes'), reset('vault')]));
  }

  private async post({ who, body }: Post): Promise<{ status: number; text: string }> {
    const request = { who, body, method: 'POST', rest: '', query: new Map(), headers: {} };
    const reply = await this.route.handle(request);
    let text = String(reply.body ?? '');
    for await (const event of reply.stream?.events ?? []) text += JSON.stringify(event);
    return { status: reply.status, text };
  }

  private stored(prefix: string): string {
    return [...this.own.runtime.state.store.keys.scan(withPrefix(prefix), false)].join();
  }
}

export const appAdminTarget: FuzzTarget<readonly Post[]> = {
  name: 'requests to POST /app',
  weight: 0.05,
  generate: (random) => Array.from({ length: 40 }, () => anyPost(random)),
  async run(posts) {
    const node = new OperatedApp(app, {});
    try {
      await node.reset();
      let last: Outcome = 'refused';
      for (const post of posts) last = await node.check(post);
      // The program's own commands still work.
      await node.reset();
      return last;
    } finally {
      await node.awaiting('the end of the node').settle(node.stop());
    }
  },
  smaller: (posts) => posts.map((post) => posts.filter((each) => each !== post)),
  show: (posts) =>
    posts
      .map(({ who, body }) => `${who.role} ${who.prefixes.join()} ${Buffer.from(body).toString()}`)
      .map((line) => line.replace(/(.)\1{99,}/g, (all, one: string) => `${one}×${all.length}`))
      .join('\n'),
};
