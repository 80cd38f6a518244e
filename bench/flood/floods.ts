/** Floods by a program without any right. The benchmark and the fuzzer both run them. */
import { randomUUID } from 'node:crypto';
import { connect } from 'node:net';
import { join } from 'node:path';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { mergeMap, Observable, range, repeat } from 'rxjs';
import { messageCodec } from '../../adapters/codec/messages.js';
import { byteCodec } from '../../adapters/codec/values.js';
import { release } from '../../adapters/node/replica/formats.js';
import { nodeProtocol } from '../../adapters/node/replica/protocol.js';
import { protocolVersion } from '../../adapters/network/websocket/handshake.js';
import { Certificates } from '../../adapters/node/server/security/certificates.js';

type Request = readonly (string | Uint8Array)[];

export interface Flood {
  readonly name: string;
  readonly connections: number;
  /** Sent at first, and after each reply. Default: nothing, not even a TLS handshake. */
  readonly request?: () => Request;
  /** The name in its certificate, which is of another authority. Default: no certificate. */
  readonly posesAs?: string;
  /** It replaces a connection that is silent for this long. Default: it waits. */
  readonly timeoutMs?: number;
}

const head = (line: string, ...headers: string[]): string =>
  [`${line} HTTP/1.1`, 'Host: 127.0.0.1', ...headers, '', ''].join('\r\n');

const upgrade = [
  ...['Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13'],
  'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==',
];

/** A WebSocket frame with a length of 8 bytes, and a mask of zeros. */
function frame(payload: string | Uint8Array): Request {
  const header = Buffer.alloc(14);
  header.set([typeof payload === 'string' ? 0x81 : 0x82, 0xff]);
  header.writeUInt32BE(payload.length, 6);
  return [header, payload];
}

const asClient = head('GET /client', ...upgrade, `Sec-WebSocket-Protocol: ${nodeProtocol().name}`);

/** A MessagePack list of two million empty maps, and one byte too many. */
const emptyMaps = Buffer.alloc(2_000_006, 0x80);
emptyMaps.set([0xdd, 0x00, 0x1e, 0x84, 0x80]);

/** Connects to n1 as another node, and sends six messages whose terms are far ahead. */
function asPeer(from: string): Request {
  const lineage = { incarnation: 0, history: null, release };
  const hello = ['rxraft', protocolVersion, 'n1,n2,n3', from, 'n1', 'messages', '', '', lineage];
  const vote = { type: 'requestVoteReply', from, voteGranted: false } as const;
  const messages = [1, 2, 3, 4, 5, 6].map((leap) =>
    messageCodec(byteCodec).encode({ ...vote, term: leap * 2 ** 32 }),
  );
  return [head('GET /peer', ...upgrade), ...[JSON.stringify(hello), ...messages].flatMap(frame)];
}

const put = (length: number): Request => [head('PUT /kv/x', `Content-Length: ${length}`), 'a'];

export const floods: readonly Flood[] = [
  { name: 'idle sockets', connections: 4096 },
  { name: 'idle clients', connections: 300, request: () => [asClient] },
  { name: 'slow uploads', connections: 1030, request: () => put(10) },
  { name: 'HTTP clients', connections: 4000, request: () => [head('GET /kv/x')] },
  { name: 'large frames', connections: 6, request: () => [asClient, ...frame(emptyMaps)] },
  { name: 'handshakes', connections: 60, request: () => [], timeoutMs: 2000 },
  { name: 'peers with many names', connections: 300, request: () => asPeer(randomUUID()) },
  { name: 'false operators', connections: 300, request: () => put(1), posesAs: 'operator' },
  { name: 'false peers', connections: 300, request: () => asPeer('n2'), posesAs: 'n2' },
];

export interface AttackOptions {
  /** A loopback address. Others than 127.0.0.1 need Linux. */
  readonly from: string;
  readonly ports: readonly number[];
  /** A folder of `rxraft certs` that the nodes don't trust. Null: the nodes have no TLS. */
  readonly wrongCerts: string | null;
  /** How often each connection is opened. Default: without a limit. */
  readonly attempts?: number;
}

/** Floods while it is subscribed, and opens each closed connection again. Emits what happens. */
export function attack(
  { connections, request, posesAs, timeoutMs = 0 }: Flood,
  { from, ports, wrongCerts, attempts = Infinity }: AttackOptions,
): Observable<'connect' | 'handshake'> {
  const isTls = wrongCerts !== null && request !== undefined;
  const own = isTls && posesAs ? new Certificates(join(wrongCerts, posesAs)).dial() : {};
  const tls = { secureContext: createSecureContext(own), rejectUnauthorized: false };
  const connection = (port = 0) =>
    new Observable<'connect' | 'handshake'>((subscriber) => {
      const plain = connect({ host: '127.0.0.1', port, localAddress: from });
      const socket = isTls ? connectTls({ ...tls, socket: plain }) : plain;
      const send = (): void => request?.().forEach((part) => socket.write(part));
      plain.on('connect', () => subscriber.next('connect')).on('error', () => undefined);
      socket
        .setTimeout(timeoutMs, () => socket.destroy())
        .on('secureConnect', () => subscriber.next('handshake'))
        .on(isTls ? 'secureConnect' : 'connect', send)
        .on('data', (reply) => /^HTTP\/1.1 [2-5]/.test(String(reply)) && send())
        .on('error', () => undefined)
        .on('close', () => subscriber.complete());
      return () => socket.destroy();
    });
  return range(connections).pipe(
    mergeMap((at) => connection(ports[at % ports.length]).pipe(repeat(attempts))),
  );
}
