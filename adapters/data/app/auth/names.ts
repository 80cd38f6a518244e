/**
 * The names of the login's internal commands. An app's names begin with a letter, so a name that
 * begins with `$` can't take one of them. Only `auth.write`, `auth.commit`, `auth.cascade` and
 * `auth.sweep` lack it, because stored timers and nodes of 0.8 use them.
 */

export const countCall = '$auth.count';
export const turnCall = '$auth.turn';
