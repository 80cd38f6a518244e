/** Triggers and the hold beside a node of an older release. */
import { writeFileSync } from 'node:fs';
import { afterEach, expect, it } from 'vitest';
import type { Run } from '../cluster/cluster.js';
import { cleanUp, stopAll, temporaryFolder, until, untilReady } from '../cluster/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import type { Version } from './versions.js';
import { current, releasesWithFiles, releasesWithTriggers } from './versions.js';

afterEach(cleanUp);

it('a trigger waits for 0.4, even if down, and reports missed changes if 0.4 leads', async () => {
  const [older] = releasesWithFiles as [Version];
  const [a = '', b = '', c = ''] = await freeAddresses(3);
  const peers = `a=${a},b=${b},c=${c}`;
  const folder = temporaryFolder();
  const start = (version: Version, id: string, address: string): Run => {
    const flags = `--id ${id} --data ${folder}/${id} --listen ${address} --peers ${peers}`;
    const more = version === current ? ['--trigger'] : [];
    return version.start([...flags.split(' '), ...more], 'marble-tests/releases/counter-app.mjs');
  };
  const rxraft = (line: string) => current.rxraft(...line.split(' '), '--nodes', `${a},${b}`);
  const add = () => rxraft('run add 1 --as {"id":"ann"}');
  const status = async () => (await fetch(`http://${a}/status`)).text();

  start(current, 'a', a);
  start(current, 'b', b);
  let third = start(older, 'c', c);
  await untilReady([a, b, c]);
  await rxraft('transfer a');
  await add();
  await stopAll([third]);
  for (const id of ['b', 'a']) await rxraft(`transfer ${id}`);
  await add();
  expect(await status()).toContain('these members do not answer (c), so start');
  await expect(rxraft('hold')).rejects.toThrow('these members do not answer (c), so start');
  expect(await status()).not.toContain('older');

  third = start(current, 'c', c);
  await until('the trigger has begun', async () => (await status()).includes('"active"'));
  await add();
  expect(await rxraft('get counts/seen')).toBe('1\n');
  expect(await status()).not.toContain('has missed');

  await stopAll([third]);
  start(older, 'c', c);
  await untilReady([c]);
  for (const id of ['c', 'a']) {
    await rxraft(`transfer ${id}`);
    await add();
    expect(await status()).toContain('seen of counts, which has missed changes');
  }
});

it('under 0.5, hold, cancel --all and --triggers writes fail; a plain import warns', async () => {
  const [older] = releasesWithTriggers as [Version];
  const [a = '', b = '', c = ''] = await freeAddresses(3);
  const folder = temporaryFolder();
  const start = (version: Version, id: string, address: string): Run => {
    const flags = `--id ${id} --data ${folder}/${id} --listen ${address} --trigger`;
    const args = [...flags.split(' '), '--peers', `a=${a},b=${b},c=${c}`];
    return version.start(args, 'marble-tests/releases/counter-app.mjs');
  };
  const rxraft = async (line: string, node = a) => {
    const run = current.start([...line.split(' '), '--nodes', node]);
    return `${(await run.ended).code} ${run.output}`;
  };
  const file = `${folder}/counts.jsonl`;
  writeFileSync(file, '{"table":"counts","key":"all","record":7}\n');

  start(current, 'a', a);
  start(current, 'b', b);
  const third = start(older, 'c', c);
  await untilReady([a, b, c]);
  await rxraft('transfer a');
  expect(await rxraft('hold')).toMatch(/^1 .*have an older rxraft \(c\), so upgrade/s);
  await rxraft('transfer c');
  for (const node of [a, c]) {
    for (const line of ['hold', 'cancel --all confirm', `import ${file} --triggers writes`]) {
      expect(await rxraft(line, node)).toMatch(/^1 .*older rxraft/s);
    }
  }
  expect(await rxraft('get counts/all')).toContain('not found');
  for (const node of [a, c]) {
    expect(await rxraft(`import ${file}`, node)).toMatch(/^0 .*does not report them.*Imported 1/s);
  }
  expect(await rxraft('get counts/seen')).toBe('0 1\n');

  await stopAll([third]);
  start(current, 'c', c);
  await untilReady([a, b, c]);
  expect(await rxraft('hold')).toMatch(/^0 The app is on hold/);
});
