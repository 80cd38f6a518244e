/**
 * A changed input can name any host and port, which a node or a client would then dial. After this
 * import, a process connects only to the addresses in the variable `OWN_ADDRESSES`.
 */
import net from 'node:net';
import process from 'node:process';

const { connect } = net.Socket.prototype;
net.Socket.prototype.connect = function (...args) {
  const [{ host, port }] = Array.isArray(args[0]) ? args[0] : args;
  const isOwn = process.env.OWN_ADDRESSES?.split(',').includes(`${host}:${port}`);
  if (isOwn) return connect.apply(this, args);
  const error = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
  this.connecting = true;
  setImmediate(() => this.destroy(error));
  return this;
};
