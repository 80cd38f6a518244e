/** Each module is a group: `cards.ts` exports `move`, and a page calls `api.command.cards.move`. */
import { app } from './base.js';
import * as boards from './boards.js';
import * as cards from './cards.js';
import * as comments from './comments.js';
import * as digests from './digests.js';
import * as invitations from './invitations.js';
import * as members from './members.js';

export const model = app({ boards, cards, comments, digests, invitations, members });
