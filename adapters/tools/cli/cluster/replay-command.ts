/** The command `replay`: repeats what a node has recorded, turn by turn. */
import type { Command } from 'commander';

export function addReplayCommand(program: Command): void {
  program
    .command('replay')
    .description('Repeat what nodes have recorded with --record, step by step.')
    .argument('<files...>', 'the recordings of one or more nodes')
    .action(async (files: string[]) => {
      const { replayFiles } = await import('./replay.js');
      await replayFiles(files);
    });
}
