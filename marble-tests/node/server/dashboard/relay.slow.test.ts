/** With `?node=ID`, a node passes the frames of another one on to the dashboard. */
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { dashboardProtocol } from '../../../../adapters/node/server/dashboard/protocol.js';
import { start, startOne } from '../../../data/app/served.js';
import { freeAddresses } from '../../../free-addresses.js';

function firstEvent(address: string, id: string) {
  const socket = new WebSocket(`ws://${address}/live?node=${id}`, dashboardProtocol);
  onTestFinished(() => socket.terminate());
  return Promise.race(['message', 'close'].map((name) => once(socket, name).then(() => name)));
}

it('relays a member, but no other node that addressOf finds', async () => {
  const stranger = await startOne({ cluster: 'other' });
  await stranger.started;
  const [a = '', b = ''] = await freeAddresses(2);
  const addressOf = (id: string) => ({ a, b })[id] ?? stranger.address;
  const options = { initialVoters: ['a', 'b'], addressOf };
  await Promise.all([
    start({ ...options, id: 'a', nodes: { a } }).started,
    start({ ...options, id: 'b', nodes: { b } }).started,
  ]);
  expect(await firstEvent(a, 'b')).toBe('message');
  expect(await firstEvent(a, 'stranger')).toBe('close');
});
