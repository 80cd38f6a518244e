/** Options for playwright to launch the installed Chromium, headless. */
import { existsSync } from 'node:fs';
import type { LaunchOptions } from 'playwright';

/** Chromium without its own user interface, which each new page would load. */
const shell = '/usr/bin/chromium-headless-shell';

export const chromium: LaunchOptions = {
  executablePath: process.env['CHROMIUM'] ?? (existsSync(shell) ? shell : '/usr/bin/chromium'),
  args: [
    ...['--no-sandbox', '--disable-gpu', '--disable-quic', '--no-first-run'],
    ...['--disable-background-networking', '--disable-component-update', '--disable-sync'],
  ],
};
