/** The frames of a page that wait while its login is checked (live-login.ts). */
export class Hold {
  private readonly answers: string[] = [];
  /** The numbers of frames at the start of the current check. */
  private before = { answers: 0, received: 0 };
  private length = 0;

  /** `passed`: this many of the page's frames came while its login was valid, and may run. */
  constructor(public passed: number) {}

  /** Of all answers that wait. */
  get textLength(): number {
    return this.length;
  }

  add(answer: string): void {
    this.answers.push(answer);
    this.length += answer.length;
  }

  /** `received`: all frames that the page has sent so far. */
  beginCheck(received: number): void {
    this.before = { answers: this.answers.length, received };
  }

  /** The login was valid at the start of the check. Returns the answers from before that. */
  pass(): string[] {
    const answers = this.answers.splice(0, this.before.answers);
    for (const { length } of answers) this.length -= length;
    this.passed = this.before.received;
    return answers;
  }

  /** The login is valid now. Returns all answers. */
  end(): string[] {
    return this.answers;
  }
}
