/** A leader of the baseline asks each member before it begins a trigger or a hold. */
import { afterEach, expect, it } from 'vitest';
import { cleanUp, temporaryFolder, untilReady } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { expectTriggerTotal, program, untilTriggerRuns } from './pages.js';
import { bothWays } from './versions.js';

afterEach(cleanUp);

it.each(bothWays)(
  'a leader of $from.number begins a trigger and a hold with a follower and a command line of $to.number',
  async ({ from, to }) => {
    const [a = '', b = ''] = await freeAddresses(2);
    const flags = (line: string): string[] =>
      `${line} --data ${temporaryFolder()} --trigger`.split(' ');
    from.start(flags(`--id a --listen ${a} --peers b=${b}`), program);
    to.start(flags(`--id b --listen ${b} --peers a=${a} --priority never`), program);
    await untilReady([a, b]);
    await untilTriggerRuns([a]);
    const rxraft = (line: string): Promise<string> => to.rxraft(...line.split(' '), '--nodes', b);
    const status = async (): Promise<unknown> => JSON.parse(await rxraft('status --json'));

    await rxraft('hold');
    await rxraft('run add 1 --as {"id":"ann"}');
    const work = [{ name: 'confirm', count: 1 }];
    expect(await status()).toMatchObject({ leader: 'a', isHeld: true, work });
    await rxraft('cancel --all confirm');
    await rxraft('resume');
    await expect.poll(status).toMatchObject({ isHeld: false, work: [] });
    await expectTriggerTotal([a], 1);
  },
);
