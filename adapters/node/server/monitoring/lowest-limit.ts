/** Names the smallest voter in `rxraft status`, and in the text of `/status`. */
import type { NodeStatus } from '../../replica/node-status.js';
import type { MemberLimit } from '../../../state-machine/internal.js';
import { sizeText } from '../../../state-machine/internal.js';

/** The lowest limit of the voters, if another member has a higher one. */
export function unevenLimit(status: NodeStatus | null): MemberLimit | undefined {
  const { limits = [], lowestLimit } = status ?? {};
  const isUneven = lowestLimit && limits.some(({ maxBytes }) => maxBytes > lowestLimit.maxBytes);
  return isUneven ? lowestLimit : undefined;
}

export function limitText({ node, maxBytes, kind }: MemberLimit): string {
  const where = kind === 'disk' ? 'on disk' : 'in memory';
  return `${node} has the lowest limit: it has room for ${sizeText(maxBytes)} of data ${where}`;
}
