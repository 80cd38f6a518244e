/** Accepts lists with commas, spaces or line breaks, and in repeated options. */
import type { Command, Option } from 'commander';
import { InvalidArgumentError } from 'commander';
import { parsePrefix } from './input.js';

/** Two of these lists may be of different clusters, as when a command overrides an alias. */
const replacing = ['nodes', 'ports'];

/** Each option whose placeholder ends with `,…` gets its items with one comma between them. */
export function acceptLists(command: Command): void {
  command.options.filter(({ flags }) => flags.endsWith(',…>')).forEach(acceptList);
}

function acceptList(option: Option): void {
  const parse = option.parseArg?.bind(option);
  // An id may contain spaces.
  const separator = option.flags.includes('=') ? /,|(?<=:\d+)\s/ : /[,\s]/;
  let items: string[] = [];
  option.argParser((text: string): unknown => {
    if (items.length > 0 && replacing.includes(option.name())) {
      const note = `rxraft: only the last --${option.name()} counts: list with commas\n`;
      if (process.stderr.isTTY) process.stderr.write(note);
      items = [];
    }
    items = [...items, ...text.split(separator)].map((item) => item.trim()).filter(Boolean);
    return parse ? parse<unknown>(items.join(), option.defaultValue) : items.join();
  });
}

/** A second one of these reads as an addition, but would replace the first. */
export function refuseRepeats(command: Command): void {
  for (const option of command.options) {
    if (!['--prefix <text>', '--if <value>', '--file <path>'].includes(option.flags)) continue;
    option.argParser((text: string, previous: string | undefined): string => {
      if (option.name() === 'prefix') parsePrefix(text);
      if (text === (previous ?? text)) return text;
      throw new InvalidArgumentError('Give this option only once.');
    });
  }
}
