/** "Erase a person" in docs/guides/recovery.md, with the data on disk. */
import { testErasure } from '../../clusters/processes/erasure.js';
import { inCampaign } from '../../search.js';

testErasure(['app', ...inCampaign('store' as const)], { onDisk: true });
