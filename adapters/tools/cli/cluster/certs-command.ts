/** The command `certs`: makes an authority, and certificates for nodes and clients. */
import { createPrivateKey, KeyObject, randomBytes, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import type { Command } from 'commander';
import { errorMessage } from '../../../errors.js';
import {
  interruptible,
  parseAddress,
  parseRights,
  pemBlocks,
  readSecretText,
} from '../../../node/server/internal.js';
import { InputError, UsageError } from '../shell/input.js';
import { peersOf, positiveInteger } from '../serve/node-options.js';

type Library = typeof import('@peculiar/x509');

/** The subject of a certificate: see `Certificates`. */
interface Owner {
  readonly name: string;
  readonly rights: string;
  /** Host names and IP addresses, for clients that check them. */
  readonly hosts: readonly string[];
}

const dayMs = 24 * 60 * 60 * 1000;
const authorityDays = 3650;
/** The longest validity that macOS and iOS accept of a server. */
const appleDays = 825;
const organization = 'rxraft';
const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

export function addCertsCommand(program: Command): void {
  program
    .command('certs')
    .description('Make certificates for nodes and an administrator. Repeat it to renew them.')
    .argument('<folder>', 'where to write the authority and the certificates')
    .option('--peers <id=host:port,…>', 'the nodes')
    .option(
      '--client <name=rights>',
      'a client: metrics, routes, admin, or read or write with any prefixes; can be repeated',
      (each: string, all: readonly string[]) => [...all, each],
      [],
    )
    .option(
      '--host <name,…>',
      'further names or IP addresses of all nodes, such as that of a service; can be repeated',
      (each: string, all?: readonly string[]) => [
        ...(all ?? []),
        ...(each.match(/[^\s,]+/g) ?? []),
      ],
    )
    .option('--days <number>', 'how long the certificates are valid', positiveInteger, 365)
    .option('--new-authority', 'make an authority that replaces the present one step by step')
    .action(async (folder: string, flags: CertificateFlags) => {
      // The work is short, so a signal waits for it: a key is useless without its certificate.
      await interruptible(async () => {
        process.stdout.write(await (flags.newAuthority ? replace(folder) : make(folder, flags)));
      });
    });
}

interface CertificateFlags extends Omit<CertificateOptions, 'peers'> {
  readonly peers?: string;
  readonly newAuthority?: true;
}

async function make(folder: string, { peers, ...flags }: CertificateFlags): Promise<string> {
  if (peers === undefined) throw new UsageError('--peers: list the nodes, as ID=HOST:PORT,…');
  const names = await makeCertificates(folder, { ...flags, peers });
  const [first = ''] = names;
  const days = Math.min(flags.days, Math.round(daysLeft(read(join(folder, authorityFile)))));
  return (
    `Made certificates for ${names.join(', ')}. They are valid for ${days} days.\n` +
    (days < flags.days ? 'Their authority expires then: see --new-authority.\n' : '') +
    (days >= appleDays ? `Browsers on macOS and iOS need --days below ${appleDays}.\n` : '') +
    '\n' +
    `1. Copy ${join(folder, first)} to the host of ${first}, and so on. Start each node with\n` +
    `   its folder: rxraft node --certs FOLDER …\n` +
    `2. For the other commands: export RXRAFT_CERTS=${join(folder, operator.name)}\n` +
    `3. Keep ${join(folder, 'ca.key')} off the nodes: it can sign any certificate.\n`
  );
}

async function replace(folder: string): Promise<string> {
  await addAuthority(folder);
  return (
    `Made a new authority. The folders in ${folder} trust it and the old ones.\n\n` +
    '1. Copy ca.pem of each folder to its node or client, and wait for a minute.\n' +
    '2. Run this command with --peers and --client as before, and copy the folders.\n'
  );
}

export interface CertificateOptions {
  /** The nodes, as `id=host:port,…`. */
  readonly peers: string;
  /** Clients, as `name=rights`: see `parseRights`. */
  readonly client: readonly string[];
  readonly days: number;
  /** Further names and IP addresses of all nodes. */
  readonly host?: readonly string[];
}

/**
 * Makes a folder with a certificate for each node and client, and for the operator. Makes the
 * authority first if the folder has none. Returns the names. Rejects with a UsageError.
 */
export async function makeCertificates(
  folder: string,
  { peers, client, days, host = [] }: CertificateOptions,
): Promise<readonly string[]> {
  const owners = [...nodesOf(peers, host.map(hostOf)), operator, ...client.map(clientOf)];
  const names = owners.map(({ name }) => name);
  if (new Set(names).size < names.length) {
    throw new UsageError('two certificates have the same name: choose another one');
  }
  const authority = await Authority.open(folder);
  if (daysLeft(authority.trusted) <= 0) {
    throw new InputError(`${join(folder, authorityFile)} has expired: use --new-authority`);
  }
  for (const owner of owners) await authority.issue(owner, days);
  return names;
}

const operator: Owner = { name: 'operator', rights: 'admin', hosts: [] };

function nodesOf(peers: string, hosts: readonly string[]): Owner[] {
  return Object.entries(peersOf(peers)).map(([name, address]) => ({
    name: nameOf(name),
    rights: 'node',
    hosts: [parseAddress(address).host, ...hosts, 'localhost', '127.0.0.1'],
  }));
}

function hostOf(text: string): string {
  if (isIP(text) !== 0 || /^(\*\.)?[\w-]+(\.[\w-]+)*$/.test(text)) return text;
  const hint = 'give a host name or an IP address, without a scheme or a port';
  throw new UsageError(`--host: ${JSON.stringify(text)} is invalid: ${hint}`);
}

function daysLeft(certificate: string): number {
  return (Date.parse(new X509Certificate(certificate).validTo) - Date.now()) / dayMs;
}

function clientOf(text: string): Owner {
  const [name = '', ...rest] = text.split('=');
  const rights = rest.join('=').trim();
  const role = parseRights(rights)?.role;
  // As in "web=write $PREFIX" with an empty variable.
  if (/^(read|write)$/.test(rights) && text !== text.trimEnd()) {
    const hint = 'add the prefix, or remove the space to allow all keys';
    throw new UsageError(`--client: ${JSON.stringify(text)} has an empty prefix: ${hint}`);
  }
  if (role !== undefined && role !== 'node') return { name: nameOf(name), rights, hosts: [] };
  const hint = 'write NAME=metrics, NAME=routes, NAME=read, "NAME=write PREFIX" or NAME=admin';
  throw new UsageError(`--client: ${JSON.stringify(text)} is invalid: ${hint}`);
}

/** Validates a name, which also becomes the name of a folder. */
function nameOf(name: string): string {
  if (/^[\w-][\w.-]{0,63}$/.test(name)) return name;
  const hint = 'use letters, digits, _, . and -';
  throw new UsageError(`${JSON.stringify(name)} can't be the name of a certificate: ${hint}`);
}

/**
 * Makes an authority for the next certificates. Every folder trusts it and those before, so that
 * nodes can get their new certificates one after the other. Rejects with an InputError.
 */
export async function addAuthority(folder: string): Promise<void> {
  const path = join(folder, authorityFile);
  if (!existsSync(path)) {
    throw new InputError(`${path} can't be read: put it back, or make certificates first`);
  }
  const { trusted } = await Authority.create(folder, read(path));
  for (const { name } of await readdir(folder, { withFileTypes: true })) {
    const copy = join(folder, name, authorityFile);
    if (existsSync(copy)) await write(copy, trusted);
  }
}

const authorityFile = 'ca.pem';

class Authority {
  private constructor(
    private readonly x509: Library,
    private readonly folder: string,
    private readonly key: CryptoKey,
    /** The certificate of this authority, and those of earlier authorities. */
    readonly trusted: string,
  ) {}

  /** Opens the authority in a folder, or makes the first one. Rejects with an InputError. */
  static async open(folder: string): Promise<Authority> {
    const path = join(folder, 'ca.key');
    const hint =
      'put the key of the authority there, or replace the authority with --new-authority';
    if (!existsSync(path)) {
      if (!(await hasCertificates(folder))) return Authority.create(folder, '');
      throw new InputError(`${folder} has certificates, but ${path} is missing: ${hint}`);
    }
    const [key, trusted] = [read(path), read(join(folder, authorityFile))];
    if (!isKeyOf(trusted, key)) {
      throw new InputError(`${path} is not the key of the first certificate in ca.pem: ${hint}`);
    }
    const signingKey = await importKey(key).catch((cause: unknown) => {
      const remedy = 'issue the certificates with the tools of that authority';
      throw new InputError(`${path} is not a P-256 key: ${remedy}`, { cause });
    });
    return new Authority(await library(), folder, signingKey, trusted);
  }

  static async create(folder: string, trustedBefore: string): Promise<Authority> {
    const x509 = await library();
    const keys = await newKeys();
    const { BasicConstraintsExtension, KeyUsagesExtension, KeyUsageFlags } = x509;
    const certificate = await x509.X509CertificateGenerator.createSelfSigned({
      keys,
      signingAlgorithm: algorithm,
      ...validity(authorityDays),
      name: [{ O: [organization] }, { CN: [`authority ${randomBytes(4).toString('hex')}`] }],
      extensions: [
        new BasicConstraintsExtension(true, 0, true),
        new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
        await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      ],
    });
    const trusted = `${certificate.toString('pem')}\n${trustedBefore}`;
    await mkdir(folder, { recursive: true });
    await write(join(folder, 'ca.key'), exportKey(keys.privateKey));
    await write(join(folder, authorityFile), trusted);
    return new Authority(x509, folder, keys.privateKey, trusted);
  }

  /** Writes a folder with a new key and its certificate. */
  async issue({ name, rights, hosts }: Owner, days: number): Promise<void> {
    const { x509 } = this;
    // The first one is the newest.
    const [own = ''] = /-+BEGIN[^]*?-+END [A-Z]+-+/.exec(this.trusted) ?? [];
    const issuer = new x509.X509Certificate(own);
    const keys = await newKeys();
    const names = [...new Set(hosts)].map((value) => ({
      type: isIP(value) === 0 ? ('dns' as const) : ('ip' as const),
      value,
    }));
    const { clientAuth, serverAuth } = x509.ExtendedKeyUsage;
    const certificate = await x509.X509CertificateGenerator.create({
      signingAlgorithm: algorithm,
      ...validity(days, issuer.notAfter.getTime()),
      issuer: issuer.subjectName,
      publicKey: keys.publicKey,
      signingKey: this.key,
      // The library parses quotes and backslashes in a plain string.
      subject: new x509.Name([
        { O: [organization] },
        { OU: [{ utf8String: rights }] },
        { CN: [name] },
      ]),
      extensions: [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        new x509.ExtendedKeyUsageExtension(
          rights === 'node' ? [serverAuth, clientAuth] : [clientAuth],
        ),
        await x509.AuthorityKeyIdentifierExtension.create(issuer),
        ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : []),
      ],
    });
    const folder = join(this.folder, name);
    await mkdir(folder, { recursive: true });
    await write(join(folder, 'node.key'), exportKey(keys.privateKey));
    await write(join(folder, 'node.pem'), `${certificate.toString('pem')}\n`);
    await write(join(folder, authorityFile), this.trusted);
  }
}

async function hasCertificates(folder: string): Promise<boolean> {
  const names = existsSync(folder) ? await readdir(folder) : [];
  return names.some((name) => name === authorityFile || existsSync(join(folder, name, 'node.pem')));
}

function isKeyOf(certificate: string, key: string): boolean {
  try {
    return new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key));
  } catch {
    return false;
  }
}

function read(path: string): string {
  try {
    const kind = path.endsWith('.key') ? 'PRIVATE KEY' : 'CERTIFICATE';
    return pemBlocks(readSecretText(path), kind).join('');
  } catch (cause) {
    throw new InputError(`${path} can't be read: ${errorMessage(cause)}`, { cause });
  }
}

/** Loaded only by this command. */
async function library(): Promise<Library> {
  await import('reflect-metadata');
  return import('@peculiar/x509');
}

/** Begins an hour ago, because clocks differ. */
function validity(
  days: number,
  latest = Infinity,
): { readonly notBefore: Date; readonly notAfter: Date } {
  const now = Date.now();
  return {
    notBefore: new Date(now - dayMs / 24),
    notAfter: new Date(Math.min(now + days * dayMs, latest)),
  };
}

function newKeys(): Promise<CryptoKeyPair> {
  return crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
}

function exportKey(key: CryptoKey): string {
  return KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' });
}

function importKey(pem: string): Promise<CryptoKey> {
  const bytes = createPrivateKey(pem).export({ type: 'pkcs8', format: 'der' });
  return crypto.subtle.importKey('pkcs8', bytes, algorithm, false, ['sign']);
}

/** Replaces the file atomically, because a running node may read it. */
async function write(path: string, text: string): Promise<void> {
  const isSecret = path.endsWith('.key');
  await writeFile(`${path}.new`, text, { mode: isSecret ? 0o600 : 0o644 });
  await rename(`${path}.new`, path);
}
