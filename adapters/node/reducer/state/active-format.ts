/** The format of a reducer's log, and how the reducers of this package learn it. */
import { logFormats } from '../../replica/formats.js';
import type { MachineFormat } from '../../replica/machine.js';
import type { MachineHead } from '../../replica/state/snapshot-head.js';
import { shared } from '../../../shared.js';
import type { VersionedState } from './versions.js';

export class ReducerFormat implements MachineFormat {
  active = 0;
  /** It stays 0 until a command needs more, so that older nodes can still return. */
  wanted = 0;

  constructor(private readonly versions: VersionedState<unknown, never, unknown>) {}

  version(): number {
    return this.versions.active;
  }

  switchTo(version: number): void {
    this.versions.switchTo(version);
  }

  head(): MachineHead {
    return { version: this.versions.logged, isUpgraded: this.active >= logFormats.transactions };
  }

  onRestored({ isUpgraded }: MachineHead): void {
    this.active = isUpgraded ? logFormats.transactions : 0;
  }
}

type Claims = Pick<ReducerFormat, 'active' | 'wanted'>;

/**
 * Of the command that is being applied. Programs call the recipes from their own reducers, and need
 * not pass on a third argument. As an argument, it would change what their stored logs mean.
 */
const applying = /* @__PURE__ */ shared<{ format: Claims | null }>('applying', { format: null });

export function withFormat<T>(format: Claims, reduce: () => T): T {
  applying.format = format;
  try {
    return reduce();
  } finally {
    applying.format = null;
  }
}

/**
 * Asks the leader to activate one of `logFormats`, and returns whether it has. Until then the
 * reducer must do exactly what it did without that format. True outside of a node: observers get
 * only the commands that a node has accepted.
 */
export function claimFormat(format: number): boolean {
  const current = applying.format;
  if (current === null) return true;
  current.wanted = Math.max(current.wanted, format);
  return current.active >= format;
}
