/**
 * Finds the elections in recordings or traces, and cuts out the time around one. It does not unpack
 * them: a busy cluster records more turns than a page can replay.
 */
import { isRecording, unpackedLength } from '../../trace/internal.js';

/** Changes of roles within this time count as one moment. */
const electionMs = 2000;

/** An excerpt goes on for at most this long after its moment. */
const aftermathMs = 10_000;

interface Line {
  readonly text: string;
  /** Milliseconds since 1970. */
  readonly at: number;
  /** The node whose whole state the line has. */
  readonly stateOf: string | null;
}

export class RecordedFiles {
  /** When nodes started or changed their roles, in milliseconds since 1970, the oldest first. */
  readonly moments: readonly number[];
  private readonly files: readonly (readonly Line[])[];
  /** Of all files, in the order of their times. */
  private readonly lines: readonly Line[];

  /** `maxLength`: the approximate length of an unpacked excerpt. */
  constructor(
    texts: readonly string[],
    private readonly maxLength = 16 << 20,
  ) {
    this.files = texts.map(linesOf);
    this.lines = this.files.flat().sort((a, b) => a.at - b.at);
    const times = this.lines.filter(({ text }) => changesRole.test(text)).map(({ at }) => at);
    const moments: number[] = [];
    for (const at of times.reverse()) {
      if ((moments[0] ?? Infinity) - at > electionMs) moments.unshift(at);
    }
    this.moments = moments;
  }

  /** The end, if the files fit into one excerpt, or have no moment. Otherwise the last moment. */
  private get defaultMoment(): number {
    const fits = timeAtLength(this.lines, this.maxLength) === undefined;
    return fits ? Infinity : (this.moments.at(-1) ?? Infinity);
  }

  /** The lines around a moment, for each file. */
  excerpt(moment = this.defaultMoment): string[] {
    const { lines, maxLength } = this;
    const after = lines.filter(({ at }) => at > moment && at <= moment + aftermathMs);
    const end = timeAtLength(after, maxLength / 4) ?? moment + aftermathMs;
    const before = lines.filter(({ at }) => at <= end).reverse();
    const begin = timeAtLength(before, maxLength) ?? -Infinity;
    return this.files.map((file) => {
      const from = this.beginOf(file, begin);
      return file.flatMap(({ at, text }) => (at >= from && at <= end ? [text] : [])).join('\n');
    });
  }

  /** A replay begins at a line with the whole state of the node, which may be in its older file. */
  private beginOf(file: readonly Line[], wanted: number): number {
    if (!file.some(({ text }) => isRecording(text))) return wanted;
    const own = file.find(({ stateOf }) => stateOf !== null)?.stateOf;
    const states = this.lines.filter(({ at, stateOf }) => stateOf === own && at <= wanted);
    return states.at(-1)?.at ?? -Infinity;
  }
}

const changesRole = / in term |"event":"(start|becomeCandidate|becomeLeader)"/;

/** The times never decrease, even if the clock was set back. */
function linesOf(file: string): Line[] {
  let at = 0;
  return file.split('\n').map((text) => {
    // The first constant of a packed line is the time of its first turn.
    const [, time = 0] = /"(?:at":|constants":\[)(\d+)/.exec(text) ?? [];
    at = Math.max(at, Number(time));
    return { text, at, stateOf: text.startsWith('{"recording":') ? nodeOf(text) : null };
  });
}

/** Null if the line is not whole. */
function nodeOf(line: string): string | null {
  try {
    return (JSON.parse(line) as { state: { id: string } }).state.id;
  } catch {
    return null;
  }
}

/** The time of the first line that exceeds the length. */
function timeAtLength(lines: readonly Line[], maxLength: number): number | undefined {
  let left = maxLength;
  return lines.find(({ text }) => (left -= unpackedLength(text)) < 0)?.at;
}
