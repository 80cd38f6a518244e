/**
 * Reads and checks a folder of `rxraft certs`, or a mounted TLS secret of Kubernetes. To trust only
 * the certificates of one intermediate authority, list it in `ca.pem` without its root.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ConfigError } from '../../../../lib/index.js';
import { errorMessage } from '../../../errors.js';
import { parseRights } from './rights.js';
import { pemBlocks, pemOf, readSecretText } from './secret-text.js';

/** Who has a certificate. */
interface Subject {
  readonly name: string;
  /** The role and the prefixes, as `parseRights` takes them. */
  readonly rights: string;
  readonly organization: string;
}

interface Certificate {
  readonly path: string;
  readonly pem: string;
  readonly x509: X509Certificate;
  readonly until: Date;
}

interface OwnCertificate extends Certificate {
  /** With the intermediates that follow it in its file. */
  readonly cert: string;
  readonly key: string;
  readonly subject: Subject;
  /** The issuer in its chain that expires first. */
  readonly authority: Certificate | undefined;
  readonly isTrusted: boolean;
}

export interface CertificateFiles {
  readonly ca: string;
  readonly authorities: readonly string[];
  /** Null: the folder has only authorities, for a client with a token. */
  readonly own: OwnCertificate | null;
}

const purposes = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' };

const dayMs = 24 * 60 * 60 * 1000;

/** Throws a ConfigError. */
export function readCertificateFiles(folder: string): CertificateFiles {
  const find = (...names: string[]): string | undefined =>
    names.map((name) => join(folder, name)).find((path) => existsSync(path));
  const required = (...names: string[]): string => {
    const path = find(...names);
    if (path !== undefined) return path;
    const found = readdirSync(folder).slice(0, 10).join(', ') || 'no files';
    throw new Error(`it needs ${names.join(' or ')}, and has ${found}`);
  };
  try {
    const trusted = certificatesIn(required('ca.pem', 'ca.crt'));
    const path = find('node.pem', 'tls.crt');
    const keyName = path?.endsWith('.crt') ? 'tls.key' : 'node.key';
    return {
      ca: trusted.map((each) => anchorOf(each, trusted)).join(''),
      authorities: trusted.map(({ pem }) => pem),
      own: path === undefined ? null : ownOf(path, required(keyName), trusted),
    };
  } catch (error) {
    throw new ConfigError('certs', `${folder} has no valid certificates: ${errorMessage(error)}`);
  }
}

/** Why nodes would refuse the own certificate now, or null. */
export function faultOf({ own }: CertificateFiles): string | null {
  if (own === null) return null;
  const { path, x509, subject, authority } = own;
  const now = new Date();
  const from = new Date(x509.validFrom);
  if (own.until < now) return `${path} expired at ${own.until.toISOString()}: renew it`;
  if (from > now) return `${path} is not valid before ${from.toISOString()}: check the clocks`;
  if (authority && authority.until < now) {
    const time = authority.until.toISOString();
    return `the authority in ${authority.path} expired at ${time}: replace it`;
  }
  if (parseRights(subject.rights) === null) {
    const roles = 'node, admin, write, read, routes or metrics';
    return `${path} has OU=${subject.rights}: issue it with ${roles}`;
  }
  const isNode = subject.rights === 'node';
  const usages = x509.keyUsage as readonly string[] | undefined;
  for (const [name, oid] of Object.entries(purposes)) {
    if (usages?.includes(oid) === false && (isNode || name === 'clientAuth')) {
      return `${path} lacks the extended key usage ${name}: issue it with that`;
    }
  }
  // A client need not trust its own issuer.
  if (own.isTrusted || !isNode) return null;
  return `${path} is from no authority in its folder: append its intermediates, or add its root`;
}

/**
 * Whether a renewal is late: cert-manager renews with a third of the lifetime left. A `node.pem`
 * may be renewed by hand, so it gets at least a day.
 */
export function isRenewalDue({ own }: CertificateFiles): boolean {
  if (own === null) return false;
  const until = own.until.getTime();
  const lifetimeMs = until - Date.parse(own.x509.validFrom);
  return until - Date.now() <= Math.max(lifetimeMs / 4, own.path.endsWith('.pem') ? dayMs : 0);
}

/** Null if a field is missing, or occurs more than once: it is a list then. */
export function subjectOf(fields: object | undefined): Subject | null {
  const { CN: name, OU: rights, O: organization = '' } = { ...fields } as Record<string, unknown>;
  const texts = [name, rights, organization];
  if (!texts.every((text) => typeof text === 'string')) return null;
  const [first = '', second = '', third = ''] = texts;
  return { name: first, rights: second, organization: third };
}

function ownOf(path: string, keyPath: string, trusted: readonly Certificate[]): OwnCertificate {
  const all = certificatesIn(path);
  const [key, parsed] = parseFile(keyPath, (text) => {
    const pem = pemBlocks(text, 'PRIVATE KEY').join('');
    return [pem, createPrivateKey(pem)] as const;
  });
  const own = all.find(({ x509 }) => x509.checkPrivateKey(parsed));
  if (own === undefined) throw new Error(`${keyPath} does not belong to ${path}`);
  const subject = subjectOf(own.x509.toLegacyObject().subject);
  if (subject === null) throw new Error(`the subject of ${path} needs one CN and one OU`);
  // A set also iterates over what is added meanwhile.
  const chain = new Set([own]);
  for (const each of chain) {
    const issuer = issuerOf(each, trusted) ?? (trusted.includes(each) ? null : issuerOf(each, all));
    if (issuer) chain.add(issuer);
  }
  const [authority] = [...chain].slice(1).sort(byExpiry);
  const cert = [...new Set([own, ...all])].map(({ pem }) => pem).join('');
  const isTrusted = trusted.some((each) => chain.has(each));
  return { ...own, cert, key, subject, authority, isTrusted };
}

/**
 * OpenSSL ends a chain at an intermediate only if that has trust settings. Node's servers ignore
 * the option `allowPartialTrustChain`. OpenSSL then checks neither its expiry nor its usages.
 */
function anchorOf(authority: Certificate, trusted: readonly Certificate[]): string {
  const { pem, x509, until } = authority;
  if (pem.includes('BEGIN TRUSTED') || !x509.ca || issuerOf(authority, trusted)) return pem;
  const usages = x509.keyUsage as readonly string[] | undefined;
  const allowed = Object.values(purposes).filter((oid) => usages?.includes(oid) ?? true);
  if (allowed.length === 0 || until < new Date()) return pem;
  return pemOf('TRUSTED CERTIFICATE', Buffer.concat([x509.raw, trustSettings(allowed)]));
}

/** What `openssl x509 -addtrust` appends for these `purposes`: two nested lists, in DER. */
function trustSettings(oids: readonly string[]): Buffer {
  const list = oids.flatMap((oid) => [0x06, 8, 0x2b, ...oid.split('.').slice(2).map(Number)]);
  return Buffer.from([0x30, list.length + 2, 0x30, list.length, ...list]);
}

/** Compares names only, for warnings: TLS verifies the signatures. */
function issuerOf({ x509 }: Certificate, among: readonly Certificate[]): Certificate | undefined {
  return among
    .filter((each) => each.x509.subject === x509.issuer)
    .sort(byExpiry)
    .at(-1);
}

function byExpiry(a: Certificate, b: Certificate): number {
  return a.until.getTime() - b.until.getTime();
}

function certificatesIn(path: string): Certificate[] {
  return parseFile(path, (text) =>
    pemBlocks(text, 'CERTIFICATE').map((pem) => {
      const x509 = new X509Certificate(pem);
      return { path, pem, x509, until: new Date(x509.validTo) };
    }),
  );
}

function parseFile<T>(path: string, parse: (text: string) => T): T {
  try {
    return parse(readSecretText(path));
  } catch (cause) {
    const text = errorMessage(cause).replace(/^error:.*/, 'it is damaged: copy it again ($&)');
    throw new Error(`${path}: ${text}`, { cause });
  }
}
