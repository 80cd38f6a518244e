/** Node 21 and 22.0 to 22.2 lack `process.getBuiltinModule`. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, expect, it } from 'vitest';
import { freeAddresses } from '../free-addresses.js';
import { cleanUp, temporaryFolder } from './cluster.js';

afterAll(cleanUp);

it('an app and the command line run without it', async () => {
  const [listen] = await freeAddresses(1);
  const source = `
    import { execFile } from 'node:child_process';
    import { promisify } from 'node:util';
    import { defineApp, table } from 'rxraft/app';
    import { startApp } from 'rxraft/app/node';
    import { z } from 'zod';
    const { app, command } = defineApp({ user: z.string(), tables: { seats: table(z.number()) } });
    const add = command.internal(({ db }) => db.seats.set('A1', 7));
    const options = ${JSON.stringify({ listen, folder: temporaryFolder() })};
    const node = startApp(app({ add }), options);
    await node.command.add();
    const args = ['dist/adapters/cli/main.js', 'get', 'seats/A1', '--nodes', options.listen];
    console.log((await promisify(execFile)(process.execPath, args)).stdout.trim());
    await node.stop();`;
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ['--input-type=module', '-e', source],
    {
      cwd: fileURLToPath(new URL('../../', import.meta.url)),
      env: {
        ...process.env,
        NODE_OPTIONS: '--import=data:text/javascript,delete(process.getBuiltinModule)',
      },
    },
  );
  expect(stdout).toBe('7\n');
});
