/**
 * Writes text with tagged templates: at once, or packed, so that only its reader has to format it.
 * Formatting each turn as JSON would cost a busy node about 7 % of its throughput.
 */

type Value = string | number;

export interface TextWriter {
  /** A tag for template literals. In JSON, a value that is a string must stand within quotes. */
  add(template: readonly string[], ...values: readonly Value[]): void;
}

/** Returns what `write` adds. */
export function textOf(write: (text: TextWriter) => void): string {
  let text = '';
  write({ add: (raw, ...values) => (text += String.raw({ raw }, ...values)) });
  return text;
}

export interface Packed {
  /**
   * Numbers: the index of a template in `templates`, one number for each of its values, and so on.
   * 2n encodes the integer n, and 2i + 1 encodes `constants[i]`.
   */
  readonly packed: string;
  readonly templates: readonly (readonly string[])[];
  readonly constants: readonly Value[];
}

/**
 * A number has one character for each five bits, the lowest first. These are the codes for 0: of
 * its last character, and of the others. JSON has to escape none of them.
 */
const finalDigitBase = 48;
const digitBase = 94;

const maxNumberLength = 7;

/** Collects JSON without formatting it. */
export class PackedJson implements TextWriter {
  private readonly templates = new Map<readonly string[], number>();
  private readonly constants = new Map<Value, number>();
  private bytes = new Uint8Array(1024);
  private length = 0;

  get isEmpty(): boolean {
    return this.length === 0;
  }

  add(template: readonly string[], ...values: readonly Value[]): void {
    if (this.length + (values.length + 1) * maxNumberLength > this.bytes.length) this.grow();
    this.addNumber(indexIn(this.templates, template));
    for (const value of values) {
      const isSmall = typeof value === 'number' && (value & 0x3fffffff) === value;
      this.addNumber(isSmall ? 2 * value : 2 * indexIn(this.constants, value) + 1);
    }
  }

  /** Returns what was added, and begins anew. */
  take(): Packed {
    const packed = new TextDecoder().decode(this.bytes.subarray(0, this.length));
    const [templates, constants] = [[...this.templates.keys()], [...this.constants.keys()]];
    this.length = 0;
    this.templates.clear();
    this.constants.clear();
    return { packed, templates, constants };
  }

  private addNumber(number: number): void {
    let rest = number;
    for (; rest >= 32; rest >>= 5) this.bytes[this.length++] = digitBase + (rest & 31);
    this.bytes[this.length++] = finalDigitBase + rest;
  }

  private grow(): void {
    const bytes = new Uint8Array(2 * this.bytes.length);
    bytes.set(this.bytes);
    this.bytes = bytes;
  }
}

/** Adds the key if it is new. */
function indexIn<Key>(indexes: Map<Key, number>, key: Key): number {
  return indexes.get(key) ?? indexes.set(key, indexes.size).size - 1;
}

/** Returns the JSON that was added to a `PackedJson`. */
export function unpackJson({ packed, templates, constants }: Packed): string {
  const escaped = constants.map((value) => JSON.stringify(value).replace(/^"|"$/g, ''));
  let at = 0;
  const nextNumber = (): number => {
    const code = packed.charCodeAt(at++);
    return code >= digitBase ? code - digitBase + 32 * nextNumber() : code - finalDigitBase;
  };
  let json = '';
  while (at < packed.length) {
    const [first = '', ...others] = templates[nextNumber()] ?? [];
    json += first;
    for (const part of others) {
      const number = nextNumber();
      json += `${number % 2 === 0 ? number / 2 : escaped[number >> 1]}${part}`;
    }
  }
  return json;
}

/** An estimate of the length of a line after `unpackJson`. Other lines have their own length. */
export function unpackedLength(line: string): number {
  return line.length + (line.startsWith('{"packed":') ? 6 * line.indexOf('",') : 0);
}
