/** Commands that a codec would change, with the beginning of their refusal. */
class Address {
  street = 'Mill Lane';
}

class Money {
  readonly #cents = 5;

  format(): string {
    return `${this.#cents} cents`;
  }
}

class Lines extends Array<number> {}

class Day extends Date {
  get isWeekend(): boolean {
    return this.getDay() % 6 === 0;
  }
}

const circular = { lines: [] as unknown[] };
circular.lines.push(circular);

type Rows = [text: string, command: unknown][];

export const json = {
  encode: (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value)),
  decode: (bytes: Uint8Array): unknown => JSON.parse(new TextDecoder().decode(bytes)),
};

export const refusedByDefault: Rows = [
  ['command is a Buffer', Buffer.from('hi')],
  ['command.files[1].body is a Buffer', { files: [{}, { body: Buffer.from('hi') }] }],
  ['command.order.parcels is a Map', { order: { parcels: new Map() } }],
  ['command["pick up"] is an instance of Address', { 'pick up': new Address() }],
  ['command.lines is an instance of Lines', { lines: Lines.of(1) }],
  ['command.due is an instance of Day', { due: new Day(0) }],
  ['command.due is an invalid Date', { due: new Date(NaN) }],
  ['command.samples is a Float32Array', { samples: Float32Array.of(1) }],
  ['command.run is a function', { run: () => 1 }],
  ['command[0] is a text with a lone surrogate', ['\ud800']],
  ['command has a key __proto__', JSON.parse('{"__proto__":1}')],
  ['command.lines[0] is an object that contains itself', circular],
];

export const changedByJson: Rows = [
  ['command.at is a Date, but comes back as a text', { at: new Date(0) }],
  ['command.prices[1] is NaN, but comes back as null', { prices: [1, NaN] }],
  ['command.parcels is a Map, but comes back as an object', { parcels: new Map([[1, 2]]) }],
  ['command.total is an instance of Money, but comes back as an object', { total: new Money() }],
  ['command.run is a function, but comes back as undefined', { run: () => 1 }],
];

export const keptByJson: Rows = [
  ['an undefined field', { note: undefined }],
  ['-0', { change: -0 }],
  ['an object without a prototype', Object.assign(Object.create(null), { a: 1 })],
  ['an instance with only fields', { pickup: new Address() }],
];
