/** Finds the app in a module of the user. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { App } from '../../../data/app/index.js';
import { rehearsalVariable } from '../../../data/app/admin/internal.js';
import { errorMessage } from '../../../errors.js';
import { InputError, UsageError } from '../shell/input.js';

type Exports = Readonly<Record<string, unknown>>;

/** The export of this name, or else the default export, or else the only app. */
export async function loadApp(path: string, name: string | undefined): Promise<App> {
  const exports = await exportsOf(path);
  const chosen = exports[name ?? 'default'];
  if (isApp(chosen)) return chosen;
  const apps = [...new Set(Object.values(exports).filter(isApp))];
  if (apps[0] === undefined) {
    throw new InputError(`${path} exports no app: export what app({ … }) of defineApp returns`);
  }
  if (apps.length === 1 && name === undefined) return apps[0];
  const names = Object.keys(exports).filter((each) => isApp(exports[each]));
  throw new UsageError(`choose one of the apps of ${path} with --name: ${names.join(', ')}`);
}

async function exportsOf(path: string): Promise<Exports> {
  if (!existsSync(path)) throw new InputError(`${path} does not exist: give the module of the app`);
  process.env[rehearsalVariable] = '1';
  try {
    const module = (await import(pathToFileURL(resolve(path)).href)) as Exports;
    // The default export of a CommonJS module has all its exports.
    return isApp(module.default) ? module : { ...module, ...(module.default as Exports) };
  } catch (cause) {
    const hint = /\.[cm]?tsx?$/.test(path)
      ? "\nIf Node can't run this TypeScript, give the compiled file, or install tsx and set " +
        "NODE_OPTIONS='--import tsx'."
      : '';
    throw new InputError(`${path} can't be loaded: ${errorMessage(cause)}${hint}`, { cause });
  }
}

function isApp(value: unknown): value is App {
  const { procedures, tables } = Object(value) as Exports;
  return typeof procedures === 'object' && typeof tables === 'object';
}
