/**
 * Checks the files of an earlier chaos run again: `RXRAFT_EVIDENCE=<folder> npx vitest run --mode
 * evidence`. The folder has histories (`*history.jsonl`), complete traces of all nodes
 * (`*.trace.jsonl`), or both.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readHistory } from '../../../adapters/tools/testing/linearizability/history.js';
import { checkLinearizability } from '../chaos/check-linearizability.js';
import { replayNodes } from '../../trace/replay.js';
import { linesOfFile } from '../../trace/trace-lines.js';

const folder = process.env['RXRAFT_EVIDENCE'] ?? '';
const names = folder === '' ? [] : readdirSync(folder).sort();
const histories = names.filter((name) => name.endsWith('history.jsonl'));
const traces = names.filter((name) => name.endsWith('.trace.jsonl'));

describe('the evidence', { timeout: 3_600_000 }, () => {
  it('exists', () => {
    expect(folder, 'RXRAFT_EVIDENCE: name the folder').not.toBe('');
    expect(histories.length + traces.length, `${folder} has none`).toBeGreaterThan(0);
  });

  it('has linearizable histories', async () => {
    for (const name of histories) {
      const path = join(folder, name);
      const operations = readHistory(readFileSync(path, 'utf8'));
      const { violations, summary } = await checkLinearizability({ path, operations });
      console.log(`${name}: ${operations.length} operations; ${summary}`);
      expect(violations, name).toEqual([]);
    }
  });

  it('has traces that follow Raft', () => {
    const { lines } = replayNodes(traces.map((name) => linesOfFile(join(folder, name))));
    console.log(`${traces.length} traces, ${lines} lines`);
    expect(lines).toBeGreaterThanOrEqual(traces.length);
  });
});
