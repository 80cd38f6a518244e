import { afterEach, it } from 'vitest';
import { cleanUp } from '../cluster/cluster.js';
import { expectSharedIds } from './event-ids.js';
import { third } from './versions.js';

afterEach(cleanUp);

it('nodes of 0.3 and new ones accept each other’s ids', () => expectSharedIds(third));
