/** Bugs in the identity and the membership of a room. */
import type { Mutant } from '../mutant.js';

const file = 'node/room/promises.test.ts';

export const rooms: readonly Mutant[] = [
  {
    name: 'a room takes the frames of another history',
    failure: 'D19',
    file: 'adapters/node/room/presence.ts',
    before: 'history !== null && history === identity.history',
    after: 'history !== null',
    test: { file, title: 'keeps the two sides of a partition apart' },
    because: 'room',
  },
  {
    name: 'a page founds a rival of a room that is online',
    failure: 'D19',
    file: 'adapters/node/room/founding.ts',
    before: ' && !presence.seesRoom',
    after: '',
    test: {
      file: 'node/room/founding.test.ts',
      title: 'a founder that has lost its store waits while a member of its room is online',
    },
    because: 'room',
  },
  {
    name: 'a room goes on alone in its old history',
    failure: 'D19',
    file: 'adapters/node/room/new-history.ts',
    before: 'identity.history = historyAfter(identity.history ?? randomId());',
    after: '',
    test: { file, title: 'keeps the two sides of a partition apart' },
    because: 'room',
  },
  {
    name: 'a room gives a vote to a learner that is far behind',
    failure: 'D14',
    file: 'adapters/node/room/membership.ts',
    before: 'Math.max(index, presence.recentIndex)',
    after: 'index',
    test: {
      file: 'node/room/slow-learner.test.ts',
      title: 'gives a learner no vote while it is seconds behind steady writes',
    },
    because: 'room',
  },
  {
    name: 'a room gives its votes to a member that does not answer',
    failure: 'D14',
    file: 'adapters/node/room/membership.ts',
    before: 'Math.floor(newVoters.length / 2) + 1',
    after: '1',
    test: { file, title: 'does not leave the votes to a member that has just crashed' },
    because: 'room',
  },
  {
    name: 'a member leaves a room before it is removed',
    failure: 'D8',
    file: 'adapters/node/room/handle.ts',
    before: 'view.othersIfOutside !== null ||',
    after: 'true ||',
    test: { file, title: 'hands over first, so that the room shrinks to one' },
    because: 'room',
  },
];
