/**
 * The addresses of the nodes, as an application may keep them for `addressOf`. Later nodes are in
 * the replicated state. A file has them too, because a node that starts must reach the others
 * before its state is up to date.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';

/** The shortest time between two rounds of questions. */
const retryDelayMs = 300;

export class AddressBook {
  constructor(file, own) {
    this.file = file;
    this.own = own;
    this.nodes = read(file);
    this.askedAt = -Infinity;
  }

  addressOf(id) {
    return this.nodes[id];
  }

  /** Known addresses never change. */
  learn(nodes) {
    const added = Object.entries(nodes).filter(([id]) => !Object.hasOwn(this.nodes, id));
    if (added.length === 0) return;
    this.nodes = { ...this.nodes, ...Object.fromEntries(added) };
    try {
      writeFileSync(`${this.file}.new`, JSON.stringify(this.nodes));
      renameSync(`${this.file}.new`, this.file);
    } catch {
      // The disk is full: the node will learn them again.
    }
  }

  /** Asks these nodes for addresses, unless it has just done so. */
  async inquire(addresses) {
    if (performance.now() - this.askedAt < retryDelayMs) return;
    this.askedAt = performance.now();
    const asked = addresses.filter((address) => address !== this.own);
    await Promise.all(asked.map((address) => this.ask(address)));
  }

  async ask(address) {
    try {
      const signal = AbortSignal.timeout(2000);
      const response = await fetch(`http://${address}/nodes`, { signal });
      if (response.ok) this.learn(await response.json());
    } catch {
      // Another node may answer.
    }
  }
}

function read(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return {};
  }
}
