/** The command `lab`: serves the page of the lab to this machine, and opens it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Command } from 'commander';

const replayHelp = `
To replay an incident, run the lab in the version that made the recordings.
Press "Open recordings", and choose FILE and FILE.1 of all nodes. The lab
corrects for the differences between their clocks, and sends nothing anywhere.

It looks for two leaders in one term, and for nodes with different log entries,
and shows the minute of the first such violation. If it finds none, it shows
the minute of the last election or start. In a busy cluster, it checks only the
seconds around one election. "Copy as test" copies a test that fails as long as
the violation occurs.

"rxraft replay FILE" prints each step of a recording, and says where the
installed version behaves differently.`;

interface LabFlags {
  readonly port: string;
  readonly open: boolean;
}

/** The page is one self-contained file, so the policy allows no connections. */
const headers = {
  'content-type': 'text/html; charset=utf-8',
  'cache-control': 'no-store',
  'content-security-policy':
    "default-src 'none'; script-src 'unsafe-inline' blob: data:; worker-src blob: data:; " +
    "style-src 'unsafe-inline'; img-src data: blob:; base-uri 'none'; frame-ancestors 'none'",
};

export function addLabCommand(program: Command): void {
  program
    .command('lab')
    .description('Open the lab: a simulated cluster in a page, whose past you can change.')
    .argument('[link]', 'a run, as "Copy link" gives it (default: the first scene)')
    .option('--port <port>', 'port of the page (default: any free port)', '0')
    .option('--no-open', 'only print the address')
    .addHelpText('after', replayHelp)
    .action(async (link: string | undefined, { port, open }: LabFlags) => {
      const page = readFileSync(new URL('../../adapters/lab/page/index.html', import.meta.url));
      const server = createServer((_, response) => response.writeHead(200, headers).end(page));
      server.listen(Number(port), '127.0.0.1');
      await once(server, 'listening');
      const run = link === undefined ? '' : link.replace(/^[^#]*/, '');
      const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/${run}`;
      process.stdout.write(`The lab is at ${url}\nCtrl-C ends it.\n`);
      if (open) openInBrowser(url);
    });
}

/** Does nothing on a machine without a browser: the address is printed. */
function openInBrowser(url: string): void {
  const programs: { readonly [P in NodeJS.Platform]?: string } = {
    darwin: 'open',
    win32: 'explorer',
  };
  const opener = spawn(programs[process.platform] ?? 'xdg-open', [url], { stdio: 'ignore' });
  opener.on('error', () => undefined);
  opener.unref();
}
