// Passes each frame on to the other clients of its URL path. It refuses pages of other origins.
import { realpathSync } from 'node:fs';
import { WebSocketServer } from 'ws';

export function relay(where, origins) {
  const verifyClient = ({ origin }) => origin === undefined || origins.includes(origin);
  const server = new WebSocketServer({ ...where, verifyClient, maxPayload: 16 << 10 });
  server.on('connection', (from, { url }) => {
    from.room = url.split('?')[0];
    const reads = (to) => to !== from && to.room === from.room && to.bufferedAmount < 4 << 20;
    from.on('error', console.error).on('message', (data, binary) => {
      for (const to of server.clients) if (reads(to)) to.send(data, { binary });
    });
  });
}

const [, main, port = 8081, origin = 'http://127.0.0.1:8080'] = process.argv;
if (realpathSync(main) === import.meta.filename) relay({ host: '127.0.0.1', port }, [origin]);
