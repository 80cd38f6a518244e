import { NotApplied } from '../../errors.js';

/** Another try would be refused too, on any leader. */
export class Unrepeatable extends NotApplied {
  constructor(difference: string) {
    super(
      `the reducer ${difference} when it runs this command again, so the nodes would differ. ` +
        'Put times, random values and new ids into the command',
    );
  }
}
