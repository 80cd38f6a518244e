/** The programs of examples/shop, and the change of shape in docs/guides/changing-an-app.md. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const page = readFileSync(
  new URL('../../../docs/guides/changing-an-app.md', import.meta.url),
  'utf8',
);

export function exampleFile(name: string): string {
  return fileURLToPath(new URL(`../../../examples/shop/${name}.ts`, import.meta.url));
}

/** The source text, so that a test can replace `your-code.js`, or deploy another version. */
export function programOf(name: string): string {
  return readFileSync(exampleFile(name), 'utf8');
}

/** `shape.ts` before the change, and after each deploy. An empty line ends a hunk of a diff. */
export function shapePrograms(): string[] {
  let code = /```ts\n\/\/ shape\.ts\n([^]*?)```/.exec(page)?.[1] ?? '';
  const programs = [code];
  for (const [, diff = ''] of page.matchAll(/```diff\n([^]*?)```/g)) {
    for (const hunk of diff.split(/(?<=\n)\n/)) {
      const before = hunk.replace(/^\+.*\n|^[- ]/gm, '');
      if (!code.includes(before)) throw new Error(`shape.ts lacks these lines:\n${before}`);
      code = code.replace(before, hunk.replace(/^-.*\n|^[+ ]/gm, ''));
    }
    programs.push(code);
  }
  return programs;
}
