/** The command `rehearse`: tries the migrations of an app, or a new reducer, before a deploy. */
import type { Command } from 'commander';
import { Option } from 'commander';
import { UsageError } from '../shell/input.js';
import { flushAndExit } from '../shell/output.js';
import { atHelp, fromHelp, parseMoment, parseSource } from '../past/flags.js';
import type { AppFlags } from './rehearse-app.js';

interface RehearseFlags extends Partial<AppFlags> {
  readonly data?: string;
  readonly reducer?: string;
}

const appFlags = ['app', 'from', 'at', 'name', 'mayDelete', 'export', 'maxRunMs'];

const help = `
Examples:
  rxraft rehearse --app shop.js --from shop.backup
  rxraft rehearse --data copy --reducer shop.js

With --app, the module's default export, or its only exported app, is rehearsed.
The module must not call startApp. The data in --from is never changed.
With --export, the report goes to standard error, and the export lacks the
records that fail. Triggers run, but their passes over stored records do not.
The private copies take about twice the size of the data, in temporary SQLite
files.

To bring back records from before a migration, use --export, and give the
revision before the mistake as --at. That exports the whole table, so keep only
the lines of the records that you repair. Repeat it with a later --at for a
record that had changed before its deletion. Import an overwritten record
without --missing.

For TypeScript, give the compiled file, or install tsx and set
NODE_OPTIONS='--import tsx'. From 22.18 on, Node runs a .ts file itself, if it
only has to remove types and the imports name .ts files.

The exit code is 1 if a record would fail, if a migration would exceed its
mayDelete, if a table would lose records and --may-delete does not name it,
or if the app lacks a migration that has run.`;

export function addRehearseCommand(program: Command): void {
  const reducerHelp = 'module with reducer, initialState, version and previous';
  program
    .command('rehearse')
    .description('Try the migrations of an app, or a new reducer, on a copy of the data.')
    .option('--app <file>', 'module that exports the app')
    .option('--from <path>', `with --app: ${fromHelp}`, parseSource)
    .option('--at <moment>', atHelp, parseMoment)
    .option('--name <export>', 'which app, if the module exports several')
    .option('--may-delete <table,…>', 'tables meant to lose records, also by triggers', (text) =>
      text.split(','),
    )
    .option('--export <table>', 'print its migrated records, for rxraft import')
    .option('--max-run-ms <ms>', 'the maxRunMs of the app (default: 10000)', Number)
    .addOption(new Option('--reducer <file>', reducerHelp).conflicts(appFlags))
    .addOption(
      new Option('--data <folder>', "with --reducer: a copy of a node's folder").conflicts(
        appFlags,
      ),
    )
    .addHelpText('after', help)
    .action(async ({ app, from, data, reducer, ...flags }: RehearseFlags) => {
      if (data !== undefined && reducer !== undefined) {
        const { rehearseReducer } = await import('./rehearse-reducer.js');
        return rehearseReducer(data, reducer);
      }
      if (app === undefined || from === undefined) {
        throw new UsageError(
          'give --app FILE and --from PATH, or --reducer FILE and --data FOLDER',
        );
      }
      const { rehearseApp } = await import('./rehearse-app.js');
      await rehearseApp({ ...flags, app, from });
      // The module may have left a timer or a connection open.
      process.stderr.write('', flushAndExit);
    });
}
