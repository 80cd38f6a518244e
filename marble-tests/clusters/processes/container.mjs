/**
 * Imported by a process before its program: gives it a host name, an address of its own and a DNS,
 * as a container has them. The file `CONTAINER_HOSTS` has the present address of each DNS name, and
 * `CONTAINER_NAME` is the DNS name of this process.
 */
import dns from 'node:dns';
import { readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import os from 'node:os';

const { CONTAINER_HOSTS: file, CONTAINER_NAME: name } = process.env;
const hosts = () => JSON.parse(readFileSync(file, 'utf8'));

os.hostname = () => name.split('.')[0];

dns.lookup = (host, ...rest) => {
  const done = rest.pop();
  const address = net.isIP(host) > 0 ? host : hosts()[host];
  if (address === undefined) {
    const error = new Error(`getaddrinfo ENOTFOUND ${host}`);
    process.nextTick(done, Object.assign(error, { code: 'ENOTFOUND' }));
  } else if (rest[0]?.all) process.nextTick(done, null, [{ address, family: 4 }]);
  else process.nextTick(done, null, address, 4);
};

const { listen } = net.Server.prototype;
net.Server.prototype.listen = function (port, host, ...rest) {
  return listen.call(this, port, host === '0.0.0.0' ? hosts()[name] : host, ...rest);
};

syncBuiltinESMExports();
