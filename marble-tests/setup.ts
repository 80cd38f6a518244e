/** Gives each property test the seed of the run. */
import * as fc from 'fast-check';
import { seed } from './search.js';

fc.configureGlobal({ seed });
