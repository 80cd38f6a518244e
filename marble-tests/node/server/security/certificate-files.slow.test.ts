/** Certificates as other tools issue and save them, and what a node says about them. */
import { execFileSync, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { makeCertificates } from '../../../../adapters/tools/cli/cluster/certs-command.js';
import { clusterReport } from '../../../../adapters/tools/cli/cluster/status.js';
import { Certificates } from '../../../../adapters/node/server/security/certificates.js';
import { replica } from '../../../../adapters/node/reducer/replica.js';
import { freeAddresses } from '../../../free-addresses.js';

const base = mkdtempSync(join(tmpdir(), 'issued-'));
const read = (path: string): string => readFileSync(join(base, path), 'utf8');

function issue(name: string, issuer: string | null, days: number, usage?: string): void {
  mkdirSync(join(base, name));
  const line = [
    `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days ${days}`,
    `-keyout ${name}/key -out ${name}/crt`,
    usage ? `-subj /OU=node/CN=a -addext extendedKeyUsage=${usage}` : `-subj /CN=${name}`,
    ...(issuer ? [`-CA ${issuer}/crt -CAkey ${issuer}/key`] : []),
  ];
  execFileSync('openssl', line.join(' ').split(' '), { cwd: base, stdio: 'pipe' });
}

/** Writes a TLS secret of Kubernetes, and returns its folder. */
function secret(
  chain = ['own'],
  ca = 'team',
  save = (text: string): string | Buffer => text,
  folder = mkdtempSync(join(base, 'secret-')),
): string {
  writeFileSync(join(folder, 'ca.crt'), save(read(`${ca}/crt`)));
  writeFileSync(join(folder, 'tls.crt'), save(chain.map((name) => read(`${name}/crt`)).join('')));
  writeFileSync(join(folder, 'tls.key'), save(read(`${chain[0]}/key`)));
  return folder;
}

async function verdict(certs: string, client: string): Promise<string> {
  const [a = ''] = await freeAddresses(1);
  const node = replica({
    id: 'a',
    nodes: { a },
    folder: join(certs, 'data'),
    certs,
    timeoutMs: 20_000,
    initialState: 0,
    reducer: (_: number, state: number) => ({ state, result: null }),
    onWarning: () => undefined,
  });
  onTestFinished(() => node.stop());
  await node.dispatch(1);
  return (await clusterReport([a], 20_000, new Certificates(client).dial())).verdict;
}

beforeAll(() => {
  issue('root', null, 365);
  issue('team', 'root', 20);
  issue('other', 'root', 365);
  issue('own', 'team', 90, 'serverAuth,clientAuth');
  issue('stranger', 'other', 90, 'serverAuth,clientAuth');
  issue('server', 'team', 90, 'serverAuth');
  issue('short', 'other', 1, 'serverAuth,clientAuth');
  issue('of-server', 'server', 90);
});
afterEach(() => void vi.useRealTimers());
afterAll(() => rmSync(base, { recursive: true }));

it.each(['team', 'root'])(
  'trusts the %s, and warns before the intermediate expires',
  async (ca) => {
    const folder = secret(['own', 'team'], ca);
    expect(await verdict(folder, folder)).toMatch(/^a needs a new authority before/);
  },
);

it('does not trust other intermediates of the same root', async () => {
  const client = secret(['stranger', 'other', 'root']);
  expect(await verdict(secret(), client)).toContain('needs a certificate or a token');
});

it.each([
  ['team', 'own', 'sslclient', 1, true],
  ['team', 'own', 'sslclient', 21, false],
  ['server', 'of-server', 'sslserver', 1, true],
  ['server', 'of-server', 'sslclient', 1, false],
])('the intermediate %s vouches for %s as %s after %i days: %s', (ca, name, use, days, isValid) => {
  vi.setSystemTime(Date.now() + days * 86_400_000);
  writeFileSync(join(base, 'anchors'), new Certificates(secret(['own'], ca)).dial().ca);
  const time = Math.floor(Date.now() / 1000);
  const line = `verify -CAfile anchors -purpose ${use} -attime ${time} ${name}/crt`;
  expect(spawnSync('openssl', line.split(' '), { cwd: base }).status === 0).toBe(isValid);
});

it('warns of a short-lived certificate only in the last quarter of its life', async () => {
  const folder = secret(['short'], 'other');
  expect(await verdict(folder, folder)).not.toContain('certificate');
  const later = secret(['short'], 'other');
  vi.setSystemTime(Date.now() + 19 * 3_600_000);
  expect(await verdict(later, later)).toContain('needs a new certificate');
});

it.each<[string, (text: string) => string | Buffer]>([
  ['BOM and CRLF', (text) => `\ufeff${text.replaceAll('\n', '\r\n')}`],
  ['UTF-16', (text) => Buffer.from(`\ufeff${text}`, 'utf16le')],
  ['indentation', (text) => text.replace(/^/gm, '\u00a0 ')],
  ['one line', (text) => text.replaceAll('\n', '')],
  ['escaped lines', (text) => JSON.stringify(text)],
  ['a block in a comment', (text) => `${read('other/crt').replace(/^/gm, '# ')}\n${text}`],
])('reads the same from files with %s', (_, save) => {
  const folder = secret(['own', 'team']);
  const certificates = new Certificates(folder);
  secret(['own', 'team'], 'team', save, folder);
  expect(certificates.reload()).toEqual({ isNew: false, isRevoked: false });
});

it.each<[string, string, (text: string) => string]>([
  ['ca.crt', ': it is empty', () => ''],
  ['ca.crt', ': it is base64', btoa],
  ['tls.crt', ': its END line is missing', (text) => text.slice(0, 200)],
  ['tls.crt', ': it is damaged', (text) => text.replace(/\n.*/, '')],
  ['tls.key', ': it has a passphrase', (text) => text.replaceAll('PRIVATE', 'ENCRYPTED PRIVATE')],
  ['tls.key', ' does not belong', () => read('root/key')],
])('says %s%s', (name, cause, change) => {
  const folder = secret();
  const path = join(folder, name);
  writeFileSync(path, change(readFileSync(path, 'utf8')));
  expect(() => new Certificates(folder)).toThrow(path + cause);
});

it.each([
  [-1, 'tls.crt is not valid before'],
  [21, 'ca.crt expired at'],
  [91, 'tls.crt expired at'],
])('tells a client after %i days: %s', (days, cause) => {
  vi.setSystemTime(Date.now() + days * 86_400_000);
  expect(() => new Certificates(secret()).checkClient()).toThrow(cause);
});

it.each([
  ['server', 'lacks the extended key usage clientAuth'],
  ['stranger', 'is from no authority'],
])('keeps its certificate if a renewal brings that of a %s', (name, cause) => {
  const folder = secret();
  const certificates = new Certificates(folder);
  secret([name], 'team', undefined, folder);
  expect(() => certificates.reload()).toThrow(cause);
  expect(certificates.dial().cert).toBe(read('own/crt'));
});

it('issues certificates with further names, which end with their authority', async () => {
  const options = { peers: 'a=h:1', client: [], days: 5000, host: ['db.shop.svc'] };
  await makeCertificates(join(base, 'made'), options);
  const own = new X509Certificate(read('made/a/node.pem'));
  expect(own.checkHost('db.shop.svc')).toBe('db.shop.svc');
  expect(own.validTo).toBe(new X509Certificate(read('made/ca.pem')).validTo);
  await expect(makeCertificates(base, { ...options, host: ['db:1'] })).rejects.toThrow('--host');
});
