/** Warnings that pages can cause at any rate. */
import type { TimestampProvider } from 'rxjs';
import { nodeTimes } from '../wire/time-limits.js';

export type RareWarning = (subject: string, text: () => string) => void;

const maxSubjects = 10;

/** In a minute, warns of ten subjects at most, and of each once. */
export function rarely(warn: (text: string) => void, clock: TimestampProvider): RareWarning {
  const subjects = new Set<string>();
  let begin = -Infinity;
  return (subject, text) => {
    if (clock.now() - begin >= nodeTimes.warningMs) {
      begin = clock.now();
      subjects.clear();
    }
    if (subjects.has(subject) || subjects.size >= maxSubjects) return;
    subjects.add(subject);
    warn(text());
  };
}
