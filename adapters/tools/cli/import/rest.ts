/** The lines that `import --missing` has not brought back. */
import { counted } from '../../../codec/internal.js';
import { errorMessage, OutcomeUnknown } from '../../../errors.js';
import type { Write } from '../../../node/server/internal.js';
import { writeOutputFile } from '../../../node/server/internal.js';
import { InputError } from '../shell/input.js';

export interface MissingOptions {
  /** Leaves existing records alone, and goes on after a refused line. */
  readonly isMissingOnly?: boolean | undefined;
  /** Gets the lines that were refused, or that differ from the existing record. */
  readonly restFile?: string | undefined;
}

export type Reason = 'refused' | 'different';

interface Work {
  readonly work: () => Promise<void>;
  readonly summary: () => string;
  /** Describes the last line that is done. */
  readonly lastLine: () => string | undefined;
}

const maxNamed = 100;

export class Rest {
  private readonly counts = { refused: 0, different: 0 };
  private readonly names = { refused: '', different: '' };
  private write: Write | undefined;
  private isWritten = false;

  /** `preambleOf`: what the file needs before its first line, such as the header of CSV. */
  constructor(
    private readonly file: string | undefined,
    private readonly preambleOf: () => Uint8Array | undefined = () => undefined,
  ) {}

  /** The end of the summary of the import. */
  get summary(): string {
    const { refused } = this.counts;
    return refused === 0 ? '' : `; ${counted(refused, 'line')} refused`;
  }

  /** What the operator should know after the import, also after one that has stopped. */
  get notes(): string[] {
    const { different } = this.counts;
    const differ = different === 1 ? 'differs' : 'differ';
    const list = this.listOf('different', (lines) => `${lines} ${differ} from what exists now:`);
    const notes = list === '' ? [] : [list.trimEnd()];
    if (this.isWritten) notes.push(`Wrote ${counted(this.total, 'line')} to ${this.file}.`);
    else if (this.file === undefined && this.total > 0) {
      notes.push('To get the lines that are not imported, repeat the command with --rest FILE.');
    }
    return notes;
  }

  /** Rejects with an error that names the refused lines, and says which lines are imported. */
  async run({ work, summary, lastLine }: Work): Promise<void> {
    const refusals = (): string => this.listOf('refused', (lines) => `left out ${lines}:`);
    try {
      await this.withFile(work);
    } catch (cause) {
      const last = lastLine();
      const done = last === undefined ? summary() : `${summary()}, up to ${last}`;
      const text = `${errorMessage(cause)}\n${refusals()}${done}`;
      if (!(cause instanceof OutcomeUnknown)) throw new InputError(`${text}.`, { cause });
      throw new OutcomeUnknown(`${text}, and maybe more. Import the file again.`, { cause });
    }
    if (this.counts.refused > 0) throw new InputError(`${refusals()}${summary()}.`);
  }

  /** Call it in the order of the input. `bytes`: the line, if there is a file. */
  add(reason: Reason, name: string, bytes: Uint8Array | undefined): void {
    const preamble = this.total === 0 ? this.preambleOf() : undefined;
    for (const piece of [preamble, bytes]) if (piece !== undefined) this.write?.(piece);
    this.counts[reason] += 1;
    if (this.counts[reason] <= maxNamed) this.names[reason] += `${name}\n`;
  }

  /** Replaces the file only if `work` reaches the end of its input, which may be that file. */
  private async withFile(work: () => Promise<void>): Promise<void> {
    if (this.file === undefined) return work();
    await writeOutputFile(this.file, (write) => {
      this.write = write;
      return work();
    });
    this.isWritten = true;
  }

  private get total(): number {
    return this.counts.refused + this.counts.different;
  }

  private listOf(reason: Reason, titleOf: (lines: string) => string): string {
    const count = this.counts[reason];
    if (count === 0) return '';
    const more = count > maxNamed ? '…\n' : '';
    return `${titleOf(counted(count, 'line'))}\n${this.names[reason]}${more}`;
  }
}
