/** The files of the dashboard, and their content security policy. */
import { describe, expect, it } from 'vitest';
import { clusterFile, pageFile } from '../../../../adapters/node/server/dashboard/files.js';

describe('the files of the page', () => {
  it('are the only ones that a path can reach', () => {
    for (const path of ['/', '/page.js', '/page.css']) expect(pageFile(path), path).not.toBeNull();
    const others = ['/index.html', '/../key-value/server.js', '//', '', '/constructor', '/PAGE.js'];
    for (const path of others) expect(pageFile(path), path).toBeNull();
  });

  it('load nothing from other hosts, and forbid framing', () => {
    const { status, headers } = pageFile('/') ?? {};
    expect(status).toBe(200);
    const policy = headers?.['content-security-policy'];
    expect(policy).toContain("default-src 'none'");
    expect(policy).toContain("script-src 'self';");
    expect(policy).toContain("frame-ancestors 'none'");
  });

  it('are replaced by a hint if they are not built', () => {
    // Tests run from the sources, which do not include the built page.
    const file = pageFile('/page.js');
    expect(file).toMatchObject({ status: 503 });
    expect(String(file?.body)).toContain('npm run build');
  });

  it('include the addresses of the nodes', () => {
    const { body } = clusterFile({ n1: '127.0.0.1:7101' });
    expect(JSON.parse(String(body))).toEqual({ members: { n1: '127.0.0.1:7101' } });
  });
});
