/** The node of an app, as an operator uses it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { addBackupCommands } from '../../../adapters/tools/cli/restore/backup-commands.js';
import { makeCertificates } from '../../../adapters/tools/cli/cluster/certs-command.js';
import { withCluster } from '../../../adapters/tools/cli/shell/client-commands.js';
import { request } from '../../tools/cli/request.js';
import type { DashboardFrame } from '../../../adapters/node/server/dashboard/protocol.js';
import { dashboardProtocol } from '../../../adapters/node/server/dashboard/protocol.js';
import { freeAddresses } from '../../free-addresses.js';
import { ann } from './notes.js';
import { newFolder, patiently, start, startOne } from './served.js';

it('begins without configuration, restarts, and grows to three nodes with its data', async () => {
  const folder = newFolder();
  for (const count of [0, 1]) {
    const node = start({ folder });
    expect(await firstValueFrom(node.as(ann).query.count('left'))).toBe(count);
    await node.as(ann).command.add();
    await node.stop();
  }
  const [a = '', b = '', c = ''] = await freeAddresses(3);
  const options = { nodes: { a, b, c }, onWarning: vi.fn() };
  const first = start({ ...options, id: 'a', folder });
  const others = ['b', 'c'].map((id) => start({ ...options, id, initialVoters: [] }));
  await first.changeVoters(['a', 'b', 'c']);
  await first.stop();
  for (const [at, node] of others.entries()) expect(await node.as(ann).command.add()).toBe(3 + at);
});

it('has a status, metrics and backups, and refuses a put', async () => {
  const node = await startOne();
  await node.as(ann).command.write(['k', 'v']);
  const [nodes, key] = [[node.address], Buffer.from('notes/k')];
  const answer = await withCluster({ nodes }, (cluster) => cluster.ask({ type: 'status' }));
  expect(answer).toHaveProperty('status.role', 'leader');
  const metrics = await fetch(`http://${node.address}/metrics`);
  expect(await metrics.text()).toMatch('request_duration_seconds_count{type="write"} 1');
  const command = { type: 'put', key, value: key, condition: null } as const;
  expect(JSON.stringify(await request({ type: 'command', command }, { nodes }))).toMatch(
    /refused.*only its commands/,
  );

  const [file, folder, program] = [join(newFolder(), 'backup'), newFolder(), new Command()];
  const output = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => output.mockRestore());
  addBackupCommands(program);
  await program.parseAsync(['backup', file, '--nodes', node.address], { from: 'user' });
  await program.parseAsync(
    ['restore', file, '--data', folder, '--id', 'a', '--cluster', 'second'],
    { from: 'user' },
  );
  const restored = (await startOne({ folder, cluster: 'second' })).as(ann);
  await restored.command.write(['l', 'v']);
  expect(await firstValueFrom(restored.query.mine())).toEqual(['k', 'l']);
});

it('with certificates, forwards commands, and shows each dashboard what it may read', async () => {
  const [a = '', b = ''] = await freeAddresses(2);
  const certs = newFolder();
  const client = ['all=write', 'some=read notes/a $timers/mail/6'];
  await makeCertificates(certs, { peers: `a=${a},b=${b}`, client, days: 365 });
  const quiet = { onError: vi.fn(), onWarning: vi.fn() };
  const nodes = ['a', 'b'].map((id) =>
    start({ ...quiet, id, nodes: { a, b }, certs: join(certs, id) }),
  );
  for (const node of nodes) {
    await node.as(ann).command.write([node.id, 'v']);
    await node.as(ann).command.remind(node.id === 'a' ? 0 : 600_000);
  }
  const ask = (name: string, asked: object): Promise<DashboardFrame> =>
    new Promise((resolve, reject) => {
      const [ca, cert, key] = ['ca.pem', 'node.pem', 'node.key'].map((file) =>
        readFileSync(join(certs, name, file)),
      );
      const socket = new WebSocket(`wss://${a}/live`, dashboardProtocol, { ca, cert, key }).on(
        'error',
        reject,
      );
      socket.on('open', () => socket.send(JSON.stringify({ id: 1, ...asked })));
      socket.on('message', (data: Buffer) => {
        const frame = JSON.parse(String(data)) as DashboardFrame;
        if (frame.type === 'status') expect(frame.isApp).toBe(true);
        if (frame.type !== 'answer') return;
        socket.close();
        resolve(frame);
      });
    });
  const browse = { type: 'browse', index: '', values: [], isReversed: false, after: null };
  await expect
    .poll(() => ask('all', { ...browse, table: 'notes' }), patiently)
    .toMatchObject({ sheet: { rows: [{ key: 'a' }, { key: 'b' }], queues: { failed: 1 } } });
  expect(await ask('some', { ...browse, table: 'notes' })).toMatchObject({
    sheet: { rows: [{ key: 'a' }], total: 1 },
  });
  expect(await ask('some', { ...browse, table: '$timers' })).toMatchObject({ sheet: { total: 1 } });
  expect(await ask('all', { type: 'list', prefix: '' })).toMatchObject({
    outcome: 'refused',
    text: expect.stringMatching('reload the page') as string,
  });
  expect(await ask('all', { type: 'put', key: 'k', value: '' })).toMatchObject({
    outcome: 'refused',
  });
});
