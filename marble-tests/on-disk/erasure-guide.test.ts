/** docs/ERASURE.md, with the data on disk. */
import { testErasure } from '../cluster/erasure.js';

testErasure(['app', 'store'], { onDisk: true });
