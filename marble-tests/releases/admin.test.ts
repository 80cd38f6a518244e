/** The command line of an operator, while an app is upgraded. */
import { readFileSync, writeFileSync } from 'node:fs';
import { afterEach, expect, it } from 'vitest';
import { cleanUp, temporaryFolder, until, untilReady } from '../cluster/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { operateUnder } from './operator.js';
import { current, releasesWithRelay, third } from './versions.js';

afterEach(cleanUp);

it('a leader of 0.3 runs commands, and refuses edits of records with the remedy', async () => {
  const rxraft = await operateUnder(third);
  await expect(rxraft('set counts/all 5')).rejects.toThrow('the leader runs an older rxraft');
  await rxraft('transfer b');
  await rxraft('set counts/all 5');
  expect(await rxraft('get counts/all')).toBe('5\n');
});

it.each(releasesWithRelay)(
  'the command line of $number holds, cancels and imports, and its file of --rest can be imported',
  async (release) => {
    const [address = ''] = await freeAddresses(1);
    const folder = temporaryFolder();
    const flags = ['--id', 'a', '--data', `${folder}/a`, '--listen', address, '--trigger'];
    current.start(flags, 'marble-tests/releases/counter-app.mjs');
    await untilReady([address]);
    const status = async (): Promise<string> => (await fetch(`http://${address}/status`)).text();
    await until('the trigger has begun', async () => (await status()).includes('"active"'));
    const rxraft = (line: string, version = release): Promise<string> =>
      version.rxraft(...line.split(' '), '--nodes', address);

    await rxraft('hold');
    await rxraft('run add 1 --as {"id":"ann"}');
    expect(JSON.parse(await rxraft('status --json'))).toMatchObject({
      isHeld: true,
      work: [{ name: 'confirm', count: 1 }],
    });
    await rxraft('cancel --all confirm');
    await rxraft('resume');
    expect(JSON.parse(await status())).toMatchObject({ isHeld: false, work: [] });

    const [file, rest] = [`${folder}/counts.jsonl`, `${folder}/rest.jsonl`];
    writeFileSync(file, '{"table":"counts","key":"all","record":7}\n');
    await rxraft(`import ${file} --missing --triggers none --rest ${rest}`);
    expect(readFileSync(rest, 'utf8')).toContain('"record":7');
    await rxraft(`import ${rest} --triggers none`, current);
    expect([await rxraft('get counts/all'), await rxraft('get counts/seen')]).toEqual([
      '7\n',
      '1\n',
    ]);
    writeFileSync(file, '{"table":"counts","key":"all","record":8}\n');
    await rxraft(`import ${file} --triggers writes`);
    expect(await rxraft('get counts/seen')).toBe('2\n');
  },
);

it('a node of 0.6 is exported with a warning of secrets, and refuses --tables', async () => {
  const [address = ''] = await freeAddresses(1);
  const flags = ['--id', 'a', '--data', temporaryFolder(), '--listen', address];
  releasesWithRelay[0]?.start(flags, 'marble-tests/releases/counter-app.mjs');
  await untilReady([address]);
  const rxraft = (line: string) => current.start([...line.split(' '), '--nodes', address]).ended;
  await rxraft('run add 2 --as {"id":"ann"}');
  const { code, stdout, stderr } = await rxraft('export');
  expect([code, String(stdout), stderr]).toEqual([
    0,
    expect.stringContaining('"key":"all","record":2'),
    expect.stringContaining('may have secrets'),
  ]);
  expect((await rxraft('export --tables counts')).stderr).toContain('upgrade all nodes');
});
