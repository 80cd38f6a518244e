/** The flags of `start` and `node`: what they mean, and the errors for wrong ones. */
import { resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { isLoopback } from '../../../adapters/node/rpc/address.js';
import { parseAddress, validateAddress } from '../../../adapters/node/server/listen.js';
import { UsageError } from '../../../adapters/tools/cli/shell/input.js';
import {
  clusterName,
  megabytes,
  nodeOptions,
  startMembers,
} from '../../../adapters/tools/cli/serve/node-options.js';

describe('an address', () => {
  it.each([
    ['127.0.0.1:7101', '127.0.0.1', 7101, true],
    ['127.9.9.9:1', '127.9.9.9', 1, true],
    ['localhost:80', 'localhost', 80, true],
    ['[::1]:65535', '::1', 65_535, true],
    ['[fe80::1]:7101', 'fe80::1', 7101, false],
    ['0.0.0.0:7101', '0.0.0.0', 7101, false],
    ['127.example.org:7101', '127.example.org', 7101, false],
    ['db-1.example.org:7101', 'db-1.example.org', 7101, false],
  ])('%s', (text, host, port, loopback) => {
    expect(validateAddress(text)).toBeNull();
    expect(parseAddress(text)).toEqual({ host, port });
    expect(isLoopback(parseAddress(text))).toBe(loopback);
  });

  it.each([
    ...['', 'a', 'a:', ':1', 'a:0', 'a:65536', 'a:1.5', 'a:-1', '::1:7101', '[a]:1', 'a b:1'],
    ...['http://a:1', 'user@a:1', 'a:1/path', 'a?b:1', 'a:1 '],
  ])('is not %j', (text) => {
    expect(validateAddress(text)).toContain('is not an address: write HOST:PORT');
    expect(() => parseAddress(text)).toThrow(RangeError);
  });
});

describe('a size', () => {
  it.each([
    ['500', 500],
    ['500MB', 500],
    ['1.5GB', 1500],
    ['2 tb', 2e6],
  ])('%s has %d MB', (text, size) => expect(megabytes(text)).toBe(size));

  it.each(['', '0', '0GB', '-1', '1.5', 'GB', '1GiB', '1e3'])('is not %j', (text) => {
    expect(() => megabytes(text)).toThrow('a size like 50GB');
  });
});

describe('the nodes of a cluster', () => {
  it('are named n1, n2, … on this machine', () => {
    expect(startMembers('7101, 7102')).toEqual({ n1: '127.0.0.1:7101', n2: '127.0.0.1:7102' });
    for (const ports of ['', '7101,', 'x', '7101,7101', '1,2,3,4,5,6,7,8,9,10']) {
      expect(() => startMembers(ports)).toThrow(UsageError);
    }
  });

  it('give the cluster a name that does not depend on their order', () => {
    expect(clusterName({ b: 'x:1', a: 'y:1' })).toBe('a,b');
  });
});

describe('a node', () => {
  const flags = { id: 'a', data: 'd', listen: '127.0.0.1:1', peers: 'b=h:2, c=h:3' };

  it('belongs to the cluster of itself and its peers', () => {
    expect(nodeOptions(flags)).toEqual({
      id: 'a',
      cluster: 'a,b,c',
      folder: resolve('d'),
      listen: '127.0.0.1:1',
      nodes: { a: '127.0.0.1:1', b: 'h:2', c: 'h:3' },
      origins: [],
      hosts: [],
    });
  });

  it('writes a trace to a file, within a limit in MiB', () => {
    expect(nodeOptions({ ...flags, trace: 't' }).trace).toEqual({ path: resolve('t') });
    const limited = nodeOptions({ ...flags, trace: 't', traceLimit: 2 });
    expect(limited.trace).toEqual({ path: resolve('t'), limitBytes: 2 << 20 });
    const recorded = nodeOptions({ ...flags, record: 'r' }).record;
    expect(recorded).toEqual({ path: resolve('r'), limitBytes: 32 << 20 });
    expect(() => nodeOptions({ ...flags, record: '' })).toThrow('--record: give the file');
    for (const wrong of [{ trace: '' }, { traceLimit: 2 }]) {
      expect(() => nodeOptions({ ...flags, ...wrong })).toThrow('--trace: give the file to write');
    }
  });

  it('needs an id', () => {
    const { data, listen } = flags;
    expect(() => nodeOptions({ data, listen })).toThrow('--id: give the node an id');
  });

  it('may be in its own list of peers', () => {
    const all = nodeOptions({ ...flags, peers: 'a=public:9,b=h:2' });
    expect(all).toMatchObject({ listen: '127.0.0.1:1', nodes: { a: 'public:9', b: 'h:2' } });
  });

  it('tells others where they reach it, if it listens elsewhere', () => {
    const container = { ...flags, listen: '0.0.0.0:1', insecure: true } as const;
    expect(() => nodeOptions(container)).toThrow(/^--advertise: other nodes can't reach 0.0.0.0:1/);
    const { listen, nodes } = nodeOptions({ ...container, advertise: 'db-1:7101' });
    expect([listen, nodes['a']]).toEqual(['0.0.0.0:1', 'db-1:7101']);
    expect(nodeOptions({ ...container, peers: 'a=db-1:1,b=h:2' }).nodes['a']).toBe('db-1:1');
  });

  it('may have the name of an inherited property as its id', () => {
    const { nodes } = nodeOptions({ ...flags, id: '__proto__', peers: 'constructor=h:2' });
    expect(Object.entries(nodes)).toEqual([
      ['__proto__', '127.0.0.1:1'],
      ['constructor', 'h:2'],
    ]);
  });

  it('starts a cluster of one only with --alone (D19)', () => {
    const one = { id: 'a', data: 'd', listen: '127.0.0.1:1' };
    for (const peers of [undefined, '', ' ,', 'a=127.0.0.1:1']) {
      const withoutPeers = peers === undefined ? one : { ...one, peers };
      expect(() => nodeOptions(withoutPeers)).toThrow(UsageError);
      expect(() => nodeOptions(withoutPeers)).toThrow(/^--peers: .* Or use --alone/);
    }
    expect(nodeOptions({ ...one, alone: true }).nodes).toEqual({ a: '127.0.0.1:1' });
    expect(() => nodeOptions({ ...flags, alone: true })).toThrow(/--peers and --alone/);
  });

  it('listens to other machines only with --insecure', () => {
    const beyond = { ...flags, listen: '10.0.0.1:1' };
    expect(() => nodeOptions(beyond)).toThrow(/needs --certs: .* add --insecure/);
    expect(nodeOptions({ ...beyond, insecure: true }).listen).toBe('10.0.0.1:1');
  });

  it.each([
    ['--id', { id: '' }],
    ['--id', { id: 'x'.repeat(65) }],
    ['--listen', { listen: 'x' }],
    ['--peers', { peers: 'b' }],
    ['--peers', { peers: 'b=' }],
    ['--peers', { peers: '=h:1' }],
    ['--peers', { peers: 'b=0.0.0.0:2' }],
    ['--advertise', { advertise: 'h' }],
    ['--expect', { expect: 3 }],
    ['--peers: b is listed twice', { peers: 'b=h:1,b=h:2' }],
    ['--cluster', { cluster: '' }],
    ['--allow-origin', { allowOrigin: 'cluster.example.org' }],
    ['--allow-host', { allowHost: 'http://cluster.example.org' }],
    ['--cluster', { cluster: 'x'.repeat(257) }],
  ])('names the wrong flag %s: %j', (flag, wrong) => {
    expect(() => nodeOptions({ ...flags, ...wrong })).toThrow(UsageError);
    expect(() => nodeOptions({ ...flags, ...wrong })).toThrow(flag);
  });
});

describe('a node that joins', () => {
  const flags = { id: 'n4', data: 'x', listen: '127.0.0.1:4', join: ['127.0.0.1:1'] };

  it('gets the name of the cluster from its contacts or its folder', () => {
    expect(nodeOptions(flags)).toMatchObject({
      cluster: null,
      contacts: ['127.0.0.1:1'],
      nodes: { n4: '127.0.0.1:4' },
    });
    expect(nodeOptions({ ...flags, cluster: 'x' }).cluster).toBe('x');
    expect(() => nodeOptions({ ...flags, cluster: '' })).toThrow('--cluster');
  });

  it('starts no new cluster', () => {
    expect(() => nodeOptions({ ...flags, alone: true })).toThrow('--alone and --join exclude');
    expect(() => nodeOptions({ ...flags, peers: 'a=127.0.0.1:1' })).toThrow('exclude each other');
  });
});

describe('nodes with numbered host names', () => {
  const flags = {
    data: 'd',
    listen: '0.0.0.0:7101',
    insecure: true as const,
    discover: 'kv',
    expect: 2,
  };
  const nodes = { 'db-0': 'db-0.kv:7101', 'db-1': 'db-1.kv:7101' };

  it('begin the same cluster with the same command line', () => {
    for (const host of ['db-0', 'db-1.kv.default.svc']) {
      const expected = { id: host.slice(0, 4), cluster: 'db', nodes };
      expect(nodeOptions(flags, host)).toMatchObject(expected);
    }
  });

  it('serve clients that use the name of the domain', () => {
    expect(nodeOptions(flags, 'db-0').hosts).toEqual(['kv']);
    const { hosts } = nodeOptions({ ...flags, allowHost: 'shop.example' }, 'db-0');
    expect(hosts).toEqual(['kv', 'shop.example']);
    const longer = nodeOptions({ ...flags, allowHost: 'kv.shop' }, 'db-0');
    expect(longer.hosts).toEqual(['kv', 'kv.shop', 'db-0.kv.shop']);
  });

  it('join it if there are more of them', () => {
    const third = nodeOptions(flags, 'db-2');
    expect(third).toMatchObject({ cluster: 'db', nodes: { 'db-2': 'db-2.kv:7101' } });
    expect(third.contacts).toEqual(Object.values(nodes));
  });

  it.each([
    ['--discover: the id "db" has no number', { id: 'db' }],
    ['--discover: "db-0.k v:7101" is not an address', { discover: 'k v' }],
    ['--expect: give the number of nodes', { expect: undefined }],
    ['--expect: give the number of nodes', { expect: 1 }],
    ['--discover: leave out --peers, --join and --alone', { alone: true }],
  ])('%s', (text, wrong) => {
    expect(() => nodeOptions({ ...flags, ...wrong } as never, 'db-0')).toThrow(text);
  });
});
