/**
 * A node loads this before its program, with `node --import`. Its connections to other nodes then
 * go through its links, which listen on the host in the variable `LINKS`, each on the port of its
 * node.
 * So no address that nodes tell each other bypasses a link.
 */
import net from 'node:net';
import process from 'node:process';

const { connect } = net.Socket.prototype;
net.Socket.prototype.connect = function (...args) {
  const [options] = Array.isArray(args[0]) ? args[0] : args;
  if (options.host === '127.0.0.1') options.host = process.env.LINKS;
  return connect.apply(this, args);
};
