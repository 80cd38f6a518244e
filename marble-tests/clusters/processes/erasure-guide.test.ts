/** "Erase a person" in docs/guides/recovery.md, with the data in memory. */
import { testErasure } from './erasure.js';

testErasure(['app', 'store', 'reducer'], {});
