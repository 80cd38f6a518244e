/** The files of docs/guides/login.md and docs/reference/login.md. */
import { Snippets } from '../snippets.js';

export function loginGuide(folder: string) {
  const guide = new Snippets(['docs/guides/login.md', 'docs/reference/login.md'], folder);
  const blocks = [...guide.text.matchAll(/```tsx?\n(\/\/ (\S+)\n[^]*?)```/g)];
  const files = new Map(blocks.map(([, code = '', name = '']) => [name, code]));
  const [, diff = ''] = /```diff\n([^]*?)```/.exec(guide.text) ?? [];
  // An empty line ends a hunk.
  const plansWithActiveOrg = diff.split(/(?<=\n)\n/).reduce(
    (code, hunk) => {
      const before = hunk.replace(/^\+.*\n|^[- ]/gm, '');
      if (!code.includes(before)) throw new Error(`plans.ts lacks these lines:\n${before}`);
      return code.replace(before, hunk.replace(/^-.*\n|^[+ ]/gm, ''));
    },
    files.get('plans.ts') ?? '',
  );
  return { guide, files, plansWithActiveOrg };
}
