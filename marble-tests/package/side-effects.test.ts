/** Importing a module opens nothing, also in Jest with jsdom, which lacks some globals. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { entryPoints } from '../entry-points.js';

const root = new URL('../../', import.meta.url);

/** The output of a program without `setImmediate`. Throws unless it ends by itself. */
function run(program: string): string {
  const source = `delete globalThis.setImmediate; ${program}`;
  const options = { cwd: root, encoding: 'utf8', timeout: 100_000 } as const;
  return execFileSync(process.execPath, ['--input-type=module', '-e', source], options).trim();
}

it('no entry point opens a timer, a port, a socket or a process', () => {
  const names = entryPoints.map(({ path }) => `rxraft${path.slice(1)}`);
  const output = run(`
    import { createHook } from 'node:async_hooks';
    const handles = /Timeout|Immediate|MESSAGEPORT|WORKER|TCP|UDP|PROCESS|FSEVENT/;
    const opened = [];
    let name;
    createHook({ init: (_, type) => handles.test(type) && opened.push([name, type]) }).enable();
    for (name of ${JSON.stringify(names)}) await import(name);
    console.log(JSON.stringify(opened));
    process.exit();`);
  expect(output).toBe('[]');
}, 120_000);

it('a MessageChannel keeps the process alive only while work is scheduled', () => {
  const output = run(`
    const { turnScheduler } = await import('rxraft/clock');
    await new Promise((resolve) => turnScheduler.schedule(resolve));
    await new Promise((resolve) => setTimeout(resolve));
    turnScheduler.schedule(() => console.log('ran'));
    turnScheduler.schedule(() => console.log('cancelled')).unsubscribe();`);
  expect(output).toBe('ran');
});
