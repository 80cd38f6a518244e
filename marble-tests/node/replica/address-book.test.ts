/** The addresses of nodes: from the log, from the options, and from other nodes. */
import { describe, expect, it } from 'vitest';
import { codecsOf } from '../../../adapters/node/reducer/codecs.js';
import type { AddressBookOptions } from '../../../adapters/node/replica/duties/address-book.js';
import { AddressBook } from '../../../adapters/node/replica/duties/address-book.js';
import { ReducerMachine } from '../../../adapters/node/reducer/machine.js';
import type { MemberAddress } from '../../../adapters/node/replica/requests/command-log.js';
import { packBatch } from '../../../adapters/node/replica/requests/command-log.js';
import { ReplicaNode } from '../../../adapters/node/replica/replica-node.js';
import { addressBookOf } from '../../../adapters/node/server/addresses.js';
import type { NodeStatus } from '../../../adapters/node/replica/protocol.js';
import { entriesOf } from '../../../lib/entries.js';
import type { LogEntries } from '../../../lib/index.js';
import { origin } from '../../../lib/position.js';

const at = (port: number): string => `127.0.0.1:${port}`;
const address = (id: string, port: number): MemberAddress => ({ id, address: at(port) });

interface Options extends Partial<AddressBookOptions> {
  readonly log?: LogEntries<Uint8Array>;
}

function addressBook({ log, ...options }: Options = {}): AddressBook {
  const book = new AddressBook({
    id: 'n1',
    cluster: () => 'x',
    nodes: { n1: at(1), n2: at(2) },
    contacts: [],
    applied: () => new Map(),
    appliedIndex: () => 0,
    askStatus: async () => null,
    ledMembers: () => [],
    logAddress: async () => undefined,
    ...options,
  });
  book.readLog(log ?? null);
  return book;
}

function logOf(...items: MemberAddress[]): LogEntries<Uint8Array> {
  const batches = items.map((each) => ({ type: 'command', command: packBatch([each]) }) as const);
  return entriesOf(origin, [{ type: 'term', term: 1 }, ...batches]);
}

describe('an address', () => {
  it('in the options is newer than one in the log', () => {
    expect(addressBook().dialAddressOf('n2')).toBe(at(2));
    const applied = new Map([['n2', at(12)]]);
    expect(addressBook({ applied: () => applied }).dialAddressOf('n2')).toBe(at(2));
  });

  it('is undefined for an unknown id, also for names of inherited properties', () => {
    for (const id of ['n9', '__proto__', 'constructor']) {
      expect(addressBook().addressOf(id)).toBe(undefined);
    }
  });

  it('is found behind an entry without a batch, which a faulty leader has sent', () => {
    const log = logOf(address('n4', 4), address('n3', 3));
    const commands = [undefined, undefined, log.commands?.[2]];
    expect(addressBook({ log: { ...log, commands } }).addressOf('n3')).toBe(at(3));
  });

  it('is found in the recovered log, also if it is not committed', () => {
    const log = logOf(address('n3', 3), { id: 'n2', address: null });
    let appliedIndex = 0;
    const found = addressBook({ log, appliedIndex: () => appliedIndex });
    expect(found.addressOf('n3')).toBe(at(3));
    expect(found.known.sort()).toEqual(['n1', 'n2', 'n3']);
    // Now the state has it, or another leader has overwritten the entry.
    appliedIndex = 3;
    expect(found.addressOf('n3')).toBe(undefined);
  });

  it('of the log is newer than that of a snapshot', () => {
    const applied = new Map([['n3', at(13)]]);
    const log = logOf(address('n3', 3));
    expect(addressBook({ log, applied: () => applied }).addressOf('n3')).toBe(at(3));
  });
});

describe('a node that has moved', () => {
  const applied = new Map([
    ['n2', at(12)],
    ['n3', at(13)],
  ]);
  const moved = (id: string, address: string) => ({ type: 'accepted', from: id, address }) as const;
  const lost = (to: string, address: string, cause = 'down') =>
    ({ type: 'disconnected', to, address, cause }) as const;

  it('announces its new address, for this node and for others', () => {
    const book = addressBook({ applied: () => applied });
    book.onEvent(moved('n3', at(33)));
    expect([book.dialAddressOf('n3'), book.addressOf('n3')]).toEqual([at(33), at(33)]);
  });

  it.each(['', 'nowhere', '0.0.0.0:33', '[::]:33'])('can not announce %j', (address) => {
    const book = addressBook({ applied: () => applied });
    book.onEvent(moved('n3', address));
    expect(book.addressOf('n3')).toBe(at(13));
  });

  it('announces its address, unless it is behind a proxy', () => {
    expect(addressBook().own).toBe(at(1));
    expect(addressBook({ nodes: { n1: 'db-1:7101', n2: 'db-2:7101' } }).own).toBe('db-1:7101');
    // Nodes on other machines can't reach this one on loopback.
    expect(addressBook({ nodes: { n1: at(1), n2: 'db-2:7101' } }).own).toBe(undefined);
    expect(addressBook({ contacts: ['db-2:7101'] }).own).toBe(undefined);
  });

  it('is unknown again when it was removed', () => {
    const left = new Map(applied);
    const book = addressBook({ applied: () => left });
    book.onEvent(moved('n3', at(33)));
    left.delete('n3');
    expect(book.dialAddressOf('n3')).toBe(undefined);
  });

  it('is tried at each address that it may have, until one answers', () => {
    const book = addressBook({ applied: () => applied });
    book.onEvent(moved('n2', at(22)));
    const tried = Array.from({ length: 4 }, () => {
      const address = book.dialAddressOf('n2') ?? '';
      book.onEvent(lost('n2', address));
      return address;
    });
    expect(tried).toEqual([at(2), at(22), at(12), at(2)]);
    book.onEvent({ type: 'connected', to: 'n2', address: at(22) });
    expect(book.dialAddressOf('n2')).toBe(at(22));
    // It may only have restarted.
    book.onEvent(lost('n2', at(22)));
    expect(book.dialAddressOf('n2')).toBe(at(22));
  });

  it('is found if another node knows its new address', async () => {
    const askStatus = async (each: string): Promise<NodeStatus | null> => {
      const members = { n3: each === at(9) ? at(33) : at(13) };
      return { cluster: 'x', members } as unknown as NodeStatus;
    };
    const book = addressBook({ applied: () => applied, contacts: [at(9)], askStatus });
    book.onEvent(lost('n3', at(13)));
    await expect.poll(() => book.dialAddressOf('n3')).toBe(at(33));
  });

  it('and starts without a log is tried there when it fails at its old address', () => {
    const some = addressBook();
    some.onEvent({ type: 'connected', to: 'n2', address: at(2) });
    some.onEvent({ type: 'disconnected', to: 'n2', address: at(2), cause: 'idle' });
    for (const [id, place] of [
      ['n2', at(9)],
      ['n7', at(7)],
      ['n2', '0.0.0.0:1'],
    ] as const) {
      some.onFound(id, place);
    }
    // It may be a second node with the same id.
    expect(some.dialAddressOf('n2')).toBe(at(2));
    some.onEvent({ type: 'disconnected', to: 'n2', address: at(2), cause: 'x' });
    expect(some.dialAddressOf('n2')).toBe(at(9));
    expect(some.known).not.toContain('n7');
    const far = addressBook({ nodes: { n1: 'a:1', n2: 'b:1' } });
    far.onFound('n2', at(9));
    far.onEvent({ type: 'disconnected', to: 'n2', address: 'b:1', cause: 'x' });
    expect(far.dialAddressOf('n2')).toBe('b:1');
  });

  it('and waits at its start is reported there, unless a node with its id is connected', () => {
    const book = addressBook({ applied: () => applied });
    book.onEvent({ type: 'connected', to: 'n3', address: at(13) });
    const ids = ['n1', 'n2', 'n3'];
    for (const id of ids) book.onFound(id, at(2));
    expect(ids.map((id) => book.addressOf(id))).toEqual([at(1), at(2), at(13)]);
  });

  it('is logged when it connects, also if it has sent the address at its start', () => {
    const logged: MemberAddress[] = [];
    const logAddress = async (item: MemberAddress) => logged.push(item);
    const book = addressBook({ applied: () => applied, ledMembers: () => ['n3'], logAddress });
    book.onFound('n3', at(23));
    book.onEvent({ type: 'accepted', from: 'n3', address: at(23) });
    expect(logged).toEqual([address('n3', 23)]);
  });

  it('is logged by the leader', async () => {
    const logged: MemberAddress[] = [];
    let members: string[] = [];
    const book = addressBook({
      applied: () => applied,
      ledMembers: () => members,
      logAddress: async (item) => void logged.push(item),
    });
    book.onEvent(moved('n3', at(33)));
    book.onEvent(moved('n9', at(99)));
    expect(logged).toEqual([]);
    members = ['n1', 'n2', 'n3'];
    book.logMoves();
    // The first entry is not applied yet.
    book.logMoves();
    expect(logged).toEqual([address('n3', 33)]);
  });
});

describe('a node that can not be reached', () => {
  it('is reported once, with the addresses that are tried', () => {
    const reports: unknown[] = [];
    const book = addressBook({
      applied: () => new Map([['n2', at(12)]]),
      onUnreachable: (peer) => reports.push(peer),
      unreachableMs: 0,
    });
    for (let times = 0; times < 4; times += 1) {
      book.onEvent({ type: 'disconnected', to: 'n2', address: at(2), cause: 'ECONNREFUSED' });
    }
    expect(reports).toEqual([{ id: 'n2', addresses: [at(2), at(12)], cause: 'ECONNREFUSED' }]);
  });
});

describe('an unknown node', () => {
  const status = (members: Record<string, string>, cluster = 'x'): NodeStatus =>
    ({ cluster, members }) as unknown as NodeStatus;

  it('makes the node ask all known nodes, but not for every message', async () => {
    const asked: string[] = [];
    const askStatus = async (each: string): Promise<NodeStatus | null> => {
      asked.push(each);
      return each === at(2) ? status({ n4: at(4), n2: at(99) }) : null;
    };
    const some = addressBook({ askStatus, contacts: [at(7)] });
    await Promise.all([some.refresh(), some.refresh()]);
    expect(asked.sort()).toEqual([at(2), at(7)]);
    expect(some.addressOf('n4')).toBe(at(4));
    // The options take precedence over other nodes.
    expect(some.addressOf('n2')).toBe(at(2));
  });

  it('of another cluster is ignored', async () => {
    const some = addressBook({ askStatus: async () => status({ n4: at(4) }, 'y') });
    await some.refresh();
    expect(some.addressOf('n4')).toBe(undefined);
  });

  it('is found if the name of the cluster becomes known after the start', async () => {
    const identity = { cluster: '', address: at(4), pid: 0 };
    const reducer = (state: number) => ({ state, result: null });
    const node = new ReplicaNode({
      id: 'n4',
      initialVoters: [],
      identity: () => identity,
      machine: new ReducerMachine({ initialState: 0, reducer }, codecsOf()),
    });
    const askStatus = async () => status({ n1: at(1) });
    const addresses = addressBookOf(() => node, {
      id: 'n4',
      nodes: {},
      contacts: [at(1)],
      askStatus,
    });
    identity.cluster = 'x';
    await addresses.refresh();
    expect(addresses.addressOf('n1')).toBe(at(1));
  });

  it('with an invalid id or address is ignored', async () => {
    const members = { n4: 'nowhere', n5: '', n6: 'host:99999', ['x'.repeat(65)]: at(5), n7: at(7) };
    const some = addressBook({ askStatus: async () => status(members) });
    await some.refresh();
    expect(some.known.sort()).toEqual(['n1', 'n2', 'n7']);
  });

  it('may report many addresses, but only a limited number is kept', async () => {
    const many = Object.fromEntries(Array.from({ length: 5000 }, (_, i) => [`m${i}`, at(4)]));
    const some = addressBook({ askStatus: async () => status(many) });
    await some.refresh();
    expect(some.known.length).toBeLessThan(1100);
  });
});

it('a leader logs its own address after a restart, because it may have moved', () => {
  const logged: MemberAddress[] = [];
  const logAddress = async (item: MemberAddress) => logged.push(item);
  const leading = { ledMembers: () => ['n1', 'n2'], logAddress };
  addressBook(leading).logMoves();
  expect(logged).toEqual([]);
  addressBook({ ...leading, log: logOf() }).logMoves();
  expect(logged).toEqual([address('n1', 1)]);
});
