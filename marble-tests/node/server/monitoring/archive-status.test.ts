/** What an operator sees of a node's archive. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NEVER } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { clusterReport, formatReport } from '../../../../adapters/tools/cli/cluster/status.js';
import { keyValueMachine } from '../../../../adapters/data/key-value/machine.js';
import { HostedNode } from '../../../../adapters/node/server/host.js';
import type { HostOptions } from '../../../../adapters/node/server/options.js';
import { createStore } from '../../../../adapters/data/store/internal.js';
import { freeAddresses } from '../../../free-addresses.js';

async function seenWith(archiver: HostOptions['archiver']) {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-'));
  const [listen = ''] = await freeAddresses(1);
  const host = new HostedNode(
    { id: 'a', cluster: 'c', folder, listen, nodes: { a: listen }, initialVoters: ['a'], archiver },
    keyValueMachine(createStore({})),
  );
  onTestFinished(async () => {
    host.node.stop();
    await host.ended;
    rmSync(folder, { recursive: true });
  });
  await expect.poll(() => host.node.status().role, { timeout: 20_000 }).toBe('leader');
  const report = await clusterReport([listen], 20_000);
  return { report, text: formatReport(report, 200), metrics: await host.metrics.text() };
}

describe('the archive of a node', () => {
  it('shows in the status, the verdict and the metrics', async () => {
    const archive = { revision: 8191, behindMs: 61_500, gaps: 2 };
    const notice = "can't write its archive";
    const { report, text, metrics } = await seenWith({
      status: () => archive,
      notice,
      duty: () => NEVER,
      catchUp: () => Promise.resolve(),
      close: () => Promise.resolve(),
    });
    expect(report.nodes).toMatchObject([{ archive }]);
    expect(report.verdict).toContain(notice);
    expect(text).toContain('\nThe archive of a reaches revision 8191 (61.5 s behind, 2 gaps)\n');
    expect(metrics.match(/^rxraft_.*archive.*/gm)).toEqual([
      'rxraft_archive_revision 8191',
      'rxraft_archive_behind_seconds 61.5',
      'rxraft_archive_gaps 2',
      'rxraft_warning{kind="archive"} 1',
    ]);
  });

  it('does not look current on a node that has none', async () => {
    const { report, text, metrics } = await seenWith(undefined);
    expect(JSON.stringify(report) + text).not.toContain('archive');
    expect(metrics).not.toMatch(/^rxraft_archive/m);
  });
});
