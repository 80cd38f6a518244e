// Passes each frame on to all other clients. It refuses the pages of other origins.
import { WebSocket, WebSocketServer } from 'ws';

const [port = 8081, pages = 'http://127.0.0.1:8080'] = process.argv.slice(2);
const verifyClient = ({ origin = pages }) => origin === pages;
const relay = new WebSocketServer({ host: '127.0.0.1', port, verifyClient, maxPayload: 16 << 10 });
const reads = (to) => to.readyState === WebSocket.OPEN && to.bufferedAmount < 4 << 20;
relay.on('connection', (from) => {
  from.on('error', console.error).on('message', (data, binary) => {
    for (const to of relay.clients) if (to !== from && reads(to)) to.send(data, { binary });
  });
});
