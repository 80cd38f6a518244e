/** The kinds of command. `peers/hashicorp/commands.go` has the same. */

interface Order {
  readonly type: 'place';
  readonly id: number;
  readonly customer: string;
  readonly lines: readonly { sku: string; count: number; cents: number }[];
  readonly at: number;
}

export type Command = Order | string;

export type CommandKind = 'order' | 'text' | 'largeText';

/** Each call returns a new value, as the callers of a real program do. */
export const createCommand: Record<CommandKind, (serial: number) => Command> = {
  order: (serial) => ({
    type: 'place',
    id: serial,
    customer: `customer-${serial % 1000}`,
    lines: [
      { sku: 'tea-green-100', count: 2, cents: 450 },
      { sku: 'cup-white', count: 1, cents: 900 },
    ],
    at: 1_800_000_000 + serial,
  }),
  text: (serial) => String(serial).padEnd(128, 'x'),
  largeText: (serial) => String(serial).padEnd(16_384, 'x'),
};

/** The bytes of a text, or the lines of an order. All commands of a kind have the same size. */
export function sizeOf(command: Command): number {
  return typeof command === 'string' ? command.length : command.lines.length;
}
