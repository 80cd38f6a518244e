/** What the tests of lost and copied disks do with their nodes. */
import { cpSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, vi } from 'vitest';
import type { NodeProcess, Nodes } from './nodes.js';

const manual = readFileSync(
  fileURLToPath(new URL('../../../docs/guides/recovery.md', import.meta.url)),
  'utf8',
);

/** The lines that the manual shows for n2, for a node and its folder. */
function shownLines(id: string, folder: string): RegExp[] {
  const [, shown = ''] = /## When a disk dies\n[^]*?```\n([^]*?)\n```/.exec(manual) ?? [];
  const escaped = shown.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&');
  return escaped
    .split('\n')
    .map((line) => line.replace('n2', id).replace('/var/lib/n2', folder))
    .map((line) => new RegExp(`^${line.replace(/\b\d+/, '\\d+')}$`, 'm'));
}

/** Leaves out the lock: a socket can't be copied. */
export function copyFiles(from: string, to: string): void {
  cpSync(from, to, { recursive: true, filter: (path) => !path.includes('lock-') });
}

/** A new file system has a folder `lost+found`. */
export function lose({ folder }: NodeProcess): void {
  rmSync(folder, { recursive: true });
  mkdirSync(join(folder, 'lost+found'), { recursive: true });
}

export async function waitUntilFull({ id, folder, run }: NodeProcess): Promise<void> {
  const lines = shownLines(id, folder);
  expect(lines).toHaveLength(2);
  for (const line of lines) await run.waitForOutput(line);
}

export async function put({ address }: NodeProcess, key: string): Promise<number> {
  return (await fetch(`http://${address}/kv/${key}`, { method: 'PUT', body: 'paid' })).status;
}

async function statusOf({ address }: NodeProcess) {
  const response = await fetch(`http://${address}/status`);
  return (await response.json()) as { verdict: string; leader: string | null };
}

export const verdict = async (node: NodeProcess) => (await statusOf(node)).verdict;

export async function leaderOf(three: Nodes): Promise<number> {
  const leader = await vi.waitUntil(async () => (await statusOf(three.at(0))).leader, 60_000);
  return Number(leader.slice(1)) - 1;
}
