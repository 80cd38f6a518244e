/** A page of `rooms.test.ts`. Its address has the options, and `window.dice` what it has seen. */
import { webSocketChannel } from '../../adapters/network/channel/channel-network.js';
import type { Room } from '../../adapters/node/room/room.js';
import { room } from '../../adapters/node/room/room.js';

const query = new URLSearchParams(location.search);
const relay = query.get('relay') ?? '';
const withTicket = async () => `${relay}?ticket=${await (await fetch('/ticket')).text()}`;

room({
  name: 'dice',
  channels: webSocketChannel(query.has('tickets') ? withTicket : relay),
  reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
  initialState: 0,
  create: query.has('create'),
  mayVote: query.has('votes'),
  onWarning: () => undefined,
}).subscribe(watch);

function watch(game: Room<number, number, number>) {
  const dice = { game, sum: -1, status: {}, phases: '', offers: 0, voters: 0, online: 0 };
  Object.assign(window, { dice });
  game.state$.subscribe((sum) => (dice.sum = sum));
  game.status$.subscribe((status) => {
    dice.status = status;
    dice.offers += Number(status.canContinueAlone);
    if (!dice.phases.endsWith(status.phase.charAt(0))) dice.phases += status.phase.charAt(0);
  });
  game.members$.subscribe((members) => {
    dice.voters = members.filter(({ isVoter }) => isVoter).length;
    dice.online = members.filter(({ isOnline }) => isOnline).length;
  });
}
