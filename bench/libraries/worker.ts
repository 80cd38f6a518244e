/** One node of the part `libraries`. The arguments are `WIRING COMMAND_KIND ID FOLDER ADDRESS…`. */
import { serveRounds } from './callers.js';
import type { CommandKind } from './commands.js';
import { createCommand } from './commands.js';
import { floor } from './floor.js';
import { direct, onFollower, onLeader, relayed, scheduled } from './wirings.js';

const wirings = { direct, scheduled, onLeader, onFollower, relayed, floor };

export type Wiring = keyof typeof wirings;

const [wiring, kind, id = '', folder = '', ...addresses] = process.argv.slice(2);
const node = await wirings[wiring as Wiring]({ id, folder, addresses });
await serveRounds(node, createCommand[kind as CommandKind]);
process.exit();
