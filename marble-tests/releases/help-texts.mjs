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
  for (const name of help.split('\nCommands:')[1]?.match(/(?<=^ {2})(?!help)\w\S*/gm) ?? []) {
    await visit([...command, name]);
  }
}

for (const stream of [process.stdout, process.stderr]) stream.setMaxListeners(0);
await visit([]);
print(JSON.stringify(texts));
