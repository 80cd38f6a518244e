/**
 * Runs `--help` of a command line and of all its commands in one process, which loads the modules
 * only once. Prints pairs of a command and its help, as JSON.
 */
import { pathToFileURL } from 'node:url';

const [node, , program] = process.argv;
const print = process.stdout.write.bind(process.stdout);
const texts = [];

async function visit(command) {
  let help = '';
  process.stdout.write = (text) => {
    help += text;
    return true;
  };
  process.argv = [node, program, ...command, '--help'];
  // With a new query, Node evaluates the main module again.
  await import(`${pathToFileURL(program)}?${texts.length}`);
  if (process.exitCode || !help.includes('Usage: ')) throw new Error(`"${command}" has no help`);
  texts.push([command, help]);
  if (command.length > 0) return;
  const listed = help.split('\nOptions:')[1].match(/(?<=^ {2})(?!help)[a-z]\S*/gm);
  // A help with groups of commands does not list `migrate`.
  const hidden = help.includes('\nCommands:') ? [] : ['migrate'];
  for (const name of [...listed, ...hidden]) {
    await visit([name]);
  }
}

for (const stream of [process.stdout, process.stderr]) stream.setMaxListeners(0);
await visit([]);
print(JSON.stringify(texts));
