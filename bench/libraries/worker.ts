/** One node of the part `libraries`. The arguments are `KIND ID FOLDER ADDRESS…`. */
import { serveRounds } from './callers.js';
import { floor } from './floor.js';
import { direct, tutorial, unannounced } from './wirings.js';

const kinds = { direct, unannounced, tutorial, floor };

export type Kind = keyof typeof kinds;

const [kind, id = '', folder = '', ...addresses] = process.argv.slice(2);
await serveRounds(await kinds[kind as Kind]({ id, folder, addresses }));
process.exit();
