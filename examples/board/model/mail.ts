import type { ObservableInput } from 'rxjs';
import { EMPTY } from 'rxjs';
import { z } from 'zod';

export const Mail = z.object({ to: z.string(), subject: z.string(), lines: z.array(z.string()) });

/** Only prints. To send, return the promise of your mail service, and give it the key. */
export function sendMail(
  mail: z.infer<typeof Mail>,
  idempotencyKey: string,
): ObservableInput<unknown> {
  console.log('Mail', { ...mail, idempotencyKey });
  return EMPTY;
}
