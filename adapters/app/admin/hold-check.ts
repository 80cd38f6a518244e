/** Refuses a hold that a member would ignore if it became the leader. */
import { abilities, lacking } from '../../replica/index.js';
import { describeUnsure } from '../data/trigger-status.js';
import type { Sessions } from '../live/sessions.js';
import { AppError } from '../wire/errors.js';
import { adminCodes } from './errors.js';

/**
 * A brake must work while a member is down. So a silent member counts as older only if the data
 * does not show that all members know the key `$hold`. Rejects with an AppError.
 */
export async function requireMembersThatHold({ node, runtime }: Sessions): Promise<void> {
  const { state } = runtime;
  const members = await node.askMembers();
  const mayBeSilent = state.read(() => state.triggers.hasNoOlderMember());
  const unsure = lacking(members, abilities.hold).filter((id) => members.get(id) ?? !mayBeSilent);
  if (unsure.length === 0) return;
  const cause = describeUnsure({
    older: unsure.filter((id) => members.get(id)),
    silent: unsure.filter((id) => !members.get(id)),
  });
  const text = `${cause}, because a leader among them could ignore the hold`;
  throw new AppError(adminCodes.oldLeader, text);
}
