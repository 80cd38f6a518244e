/** The programs of docs/guides/how-tos.md and changing-an-app.md. */
import { readFileSync } from 'node:fs';

const page = ['how-tos', 'changing-an-app']
  .map((name) => readFileSync(new URL(`../../docs/guides/${name}.md`, import.meta.url), 'utf8'))
  .join('\n');

/** The block that begins with the comment `// NAME.ts`. */
export function programOf(name: string): string {
  const [, code] = new RegExp(`\`\`\`ts\n// ${name}\\.ts\n([^]*?)\`\`\``).exec(page) ?? [];
  if (code === undefined) throw new Error(`the page has no ${name}.ts`);
  return code;
}

/** `shape.ts` before the change, and after each deploy. An empty line ends a hunk of a diff. */
export function shapePrograms(): string[] {
  let code = programOf('shape');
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
