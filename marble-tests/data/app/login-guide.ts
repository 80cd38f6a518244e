/** The files of docs/guides/login.md, and their variants with an active organization. */
import { Snippets } from '../../snippets.js';

function replaced(code: string, part: string, replacement: string): string {
  if (!code.includes(part)) throw new Error(`the guide's file lacks this text: ${part}`);
  return code.replace(part, replacement);
}

export function loginGuide(folder: string) {
  const guide = new Snippets('docs/guides/login.md', folder);
  const blocks = [...guide.text.matchAll(/```tsx?\n(\/\/ (\S+)\n[^]*?)```/g)];
  const files = new Map(blocks.map(([, code = '', name = '']) => [name, code]));
  const plansWithField = replaced(
    files.get('plans.ts') ?? '',
    'user: z.object({ id: z.string()',
    '$&, activeOrg: z.string().nullish()',
  );
  const plansWithActiveOrg = replaced(
    plansWithField,
    'login.addTo(app({',
    '$& activeOrg: query(({ user }) => user.activeOrg ?? null),',
  );
  const serverWithActiveOrg = replaced(
    (files.get('server.ts') ?? '').replaceAll('team', 'plans'),
    'login.authenticate(auth',
    '$&, ({ user, session }) => ({ id: user.id, activeOrg: session.activeOrganizationId })',
  );
  return { guide, files, plansWithActiveOrg, serverWithActiveOrg };
}
