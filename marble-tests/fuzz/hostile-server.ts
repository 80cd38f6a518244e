/**
 * A WebSocket server that sends invalid frames, unrequested and repeated answers, and messages
 * without an end, or closes the connection in the middle of one. `isCorrect`: it answers correctly.
 */
import type { Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import type { WebSocket } from 'ws';
import { WebSocketServer } from 'ws';
import { encodeValue, encodeWatchAnswer } from '../../adapters/data/key-value/protocol.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from '../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../adapters/node/replica/protocol.js';
import { decodeRequests } from '../../adapters/node/rpc/protocol.js';
import type { Random } from '../../adapters/tools/testing/simulation/faults.js';
import { texts } from './dictionary.js';
import { mutateBytes, mutateText } from './mutate.js';
import { pack, packMutated } from './packed.js';

const protocol = nodeProtocol();
const index = 5;
/** Clears the terminal that prints it. */
const escape = '\x1b[2J';
const address = '127.0.0.1:1';

const status: NodeStatus = {
  id: 'a',
  cluster: 'x',
  address,
  pid: 1,
  role: 'leader',
  term: 1,
  leader: 'a',
  keys: 1,
  commit: index,
  applied: index,
  members: { a: address },
  voters: ['a'],
  nonVoters: [],
};

export const correctState = 'correct';

/** The result of each command: `done` for a key-value client, and this value for others. */
export const correctResult = 0;

/** What a correct node answers. */
function correctAnswer(request: NodeRequest, repairs: boolean): NodeAnswer {
  switch (request.type) {
    case 'dispatch':
      return { type: 'result', result: pack(correctResult) };
    case 'query':
      return { type: 'reply', reply: encodeValue(Buffer.from(correctState)) };
    case 'subscribe':
      return { type: 'reply', reply: encodeWatchAnswer({ type: 'watching', index }) };
    case 'watch':
      // A changed snapshot can be valid, with another state. Only a new one corrects that.
      return request.after === null || (repairs && request.after <= index)
        ? { type: 'snapshot', index, version: 1, piece: pack([[correctState]]), isLast: true }
        : { type: 'entries', index, batches: [] };
    case 'readIndex':
      return { type: 'readIndex', index };
    case 'status':
      return { type: 'status', status };
    case 'snapshot':
      return { type: 'snapshotTaken', index };
    default:
      return { type: 'membersChanged' };
  }
}

/** The answers to the requests in a frame, as the values that they are packed from. */
function answersTo(frame: Uint8Array, repairs: boolean): readonly (readonly unknown[])[] {
  return decodeRequests(protocol, frame).map(({ asked: { id, request } }) => [
    ...[id, 0],
    ...protocol.fieldsOfAnswer(correctAnswer(request, repairs)),
  ]);
}

const upgradeResponse =
  'HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
  'Sec-WebSocket-Accept: AAAAAAAAAAAAAAAAAAAAAAAAAAA=\r\n\r\n';

export class HostileServer {
  isCorrect = false;
  /** The number of invalid answers and handshakes that it has sent. */
  sent = 0;
  address = '';
  private readonly tcpSockets = new Set<Socket>();
  private readonly server: Server = createServer();
  private readonly webSocketServer = new WebSocketServer({ noServer: true });

  constructor(private readonly random: Random) {}

  async open(): Promise<this> {
    this.server.on('connection', (tcpSocket) => {
      this.tcpSockets.add(tcpSocket);
      tcpSocket.on('error', () => undefined);
      tcpSocket.on('close', () => this.tcpSockets.delete(tcpSocket));
    });
    this.server.on('upgrade', (request, _, head) => {
      const tcpSocket = request.socket;
      if (!this.isCorrect && this.random.chance(0.2)) return this.rejectHandshake(tcpSocket);
      this.webSocketServer.handleUpgrade(request, tcpSocket, head, (socket) =>
        this.serve(socket, tcpSocket),
      );
    });
    await new Promise<void>((resolve) => this.server.listen(0, '127.0.0.1', resolve));
    this.address = `127.0.0.1:${(this.server.address() as AddressInfo).port}`;
    return this;
  }

  get connections(): number {
    return this.tcpSockets.size;
  }

  closeConnections(): void {
    for (const tcpSocket of this.tcpSockets) tcpSocket.destroy();
  }

  close(): Promise<unknown> {
    this.closeConnections();
    return new Promise((resolve) => this.server.close(resolve));
  }

  private rejectHandshake(tcpSocket: Socket): void {
    const { random } = this;
    this.sent += 1;
    switch (random.below(5)) {
      case 0:
        tcpSocket.destroy();
        break;
      case 1:
        break;
      case 2:
        tcpSocket.write('HTTP/1.1 503 No\r\n\r\n');
        this.repeatUntilClosed(tcpSocket, () => tcpSocket.write(escape.repeat(100)));
        break;
      case 3:
        tcpSocket.end(`HTTP/1.1 302 There\r\nLocation: ws://${this.address}/client\r\n\r\n`);
        break;
      default:
        tcpSocket.write(mutateBytes(random, Buffer.from(upgradeResponse)));
    }
  }

  private serve(socket: WebSocket, tcpSocket: Socket): void {
    const { isCorrect } = this;
    socket.on('error', () => undefined);
    if (!isCorrect && this.random.chance(0.1)) this.misbehave(socket, tcpSocket);
    socket.on('message', (data) => {
      for (const answer of answersTo(data as Buffer, isCorrect)) {
        if (isCorrect) socket.send(pack(answer));
        else this.sendInvalid(socket, tcpSocket, answer);
      }
    });
  }

  /** Sends a changed answer, another frame, or nothing. */
  private sendInvalid(socket: WebSocket, tcpSocket: Socket, answer: readonly unknown[]): void {
    const { random } = this;
    const [id, ...fields] = answer;
    this.sent += 1;
    switch (random.below(10)) {
      case 0:
        return socket.send(pack([random.pick([0, -1, 2 ** 53, 1, 2, 3, 1e6]), ...fields]));
      case 1:
        for (let times = 3; times > 0; times -= 1) socket.send(packMutated(random, [answer]));
        return undefined;
      case 2:
        return socket.send(mutateText(random, random.pick([...texts, '1048576']) ?? ''));
      case 3:
        return this.misbehave(socket, tcpSocket);
      case 4:
        return socket.send(
          pack(
            random.pick([
              [id, 1, 2, 'lead?'],
              [id, 2, 'who?'],
              [id, 1, 9, 1],
            ]),
          ),
        );
      case 5:
        return undefined;
      case 6:
        return socket.send(pack(answer));
      default:
        return socket.send(packMutated(random, [answer]));
    }
  }

  /** Sends an invalid or endless frame, or closes the connection. */
  private misbehave(socket: WebSocket, tcpSocket: Socket): void {
    const { random } = this;
    const piece = packMutated(random, [[1, 0, 1], 'x'.repeat(1000)]);
    switch (random.below(6)) {
      case 0:
        return socket.terminate();
      case 1:
        return socket.close(random.pick([1000, 1011, 3000, 4001]), random.pick(['', 'x', escape]));
      case 2:
        return void tcpSocket.write(mutateBytes(random, Buffer.from([0x82, 3, 0x91, 1, 0])));
      case 3:
        return void tcpSocket.end(Buffer.from([0x82, 100, 0x91]));
      case 4:
        return this.repeatUntilClosed(tcpSocket, () => socket.send(piece));
      default:
        return this.repeatUntilClosed(tcpSocket, () => socket.send(piece, { fin: false }));
    }
  }

  /** Repeats it until the client closes the connection. */
  private repeatUntilClosed(tcpSocket: Socket, send: () => unknown): void {
    const next = (): void => {
      if (tcpSocket.destroyed || this.isCorrect) return;
      if (tcpSocket.writableLength < 1 << 16) send();
      setImmediate(next);
    };
    next();
  }
}
