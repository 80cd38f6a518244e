/** Sends each message to all sockets. The argument is its address. */
import { WebSocketServer } from 'ws';

const [host, port] = (process.argv[2] ?? '').split(':');
const server = new WebSocketServer({ host, port: Number(port) });
server.on('connection', (sender) =>
  sender.on('message', (data: Buffer) => {
    for (const socket of server.clients) socket.send(data, { binary: false });
  }),
);
