/**
 * `node relay.mjs [PORT] [ORIGIN]`: a relay for programs and for the pages of exactly these origins.
 * New programs use `rxraft relay`, or import `rxraft/relay`.
 */
import { realpathSync } from 'node:fs';
import { createServer } from 'node:http';
import { relay as relayOn } from 'rxraft/relay';

/** `where` is `{ host, port }` or `{ server }`. */
export function relay({ server, host, port, path = '/' }, origins) {
  server ??= createServer((_, response) => response.writeHead(426).end()).listen(port, host);
  const admit = ({ headers: { origin } }) => origin === undefined || origins.includes(origin);
  relayOn({ server, path, origins: ['*'], admit }).subscribe();
}

const [, main, port = 8081, origin = 'http://127.0.0.1:8080'] = process.argv;
if (realpathSync(main) === import.meta.filename) relay({ host: '127.0.0.1', port }, [origin]);
