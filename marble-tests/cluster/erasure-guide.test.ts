/** docs/guides/erasure.md, with the data in memory. */
import { testErasure } from './erasure.js';

testErasure(['app', 'store', 'reducer'], {});
