import { afterEach, it } from 'vitest';
import { cleanUp } from '../cluster/cluster.js';
import { expectSharedIds } from './event-ids.js';
import { releasesWithFiles } from './versions.js';

afterEach(cleanUp);

it.each(releasesWithFiles)('nodes of $number and new ones accept each other’s ids', (release) =>
  expectSharedIds(release),
);
