import { randomBytes, X509Certificate } from 'node:crypto';
import { CommandFailure } from '../../framework/failure.ts';
import type { KeyDirectory } from './key-directory.ts';
import {
  type Algorithm,
  type Authority,
  algorithmOf,
  authorityCertificate,
  clusterOf,
  generateKey,
  issuersClusterOf,
  leafCertificate,
  type Subject,
} from './x509.ts';

/** The actions of `flotilla cert`. Each checks all of its input before it writes a file. */

/** An issued certificate. The field names are a public interface. */
export interface Issued {
  readonly subject: string;
  /** The files that were written. */
  readonly files: readonly string[];
  /** ISO 8601. */
  readonly expires?: string;
}

export interface LeafOptions {
  readonly role: 'store' | 'client';
  readonly days: number;
  readonly hosts: readonly string[];
  /** Defaults to the CA's. */
  readonly cluster?: string | undefined;
}

export async function createAuthority(
  directory: KeyDirectory,
  cluster: string,
  algorithm: Algorithm,
  days: number,
): Promise<Issued> {
  directory.checkUnused('ca', 'create a new CA in another --dir');
  const key = generateKey(algorithm);
  const pem = await authorityCertificate(cluster, key, days);
  directory.createKey('ca', key);
  directory.writeCertificate('ca', pem);
  const files = [directory.pathOf('ca', 'crt'), directory.pathOf('ca', 'key')];
  return { subject: `the CA of cluster ${cluster}`, files, expires: expiryOf(pem) };
}

export async function createLeaves(
  directory: KeyDirectory,
  names: readonly string[],
  options: LeafOptions,
): Promise<Issued[]> {
  const authority = readAuthority(directory);
  const { role, days, hosts, cluster = clusterOf(authority) } = options;
  if (cluster === undefined)
    throw new CommandFailure('this CA does not name its cluster: add --cluster NAME');
  for (const name of names)
    directory.checkUnused(name, 'use cert renew to keep the key, or move its files away');
  const issued: Issued[] = [];
  for (const name of names) {
    const uri = `flotilla://${cluster}/${role}/${name}`;
    const key = generateKey(algorithmOf(authority.key));
    const pem = await leafCertificate(authority, { name, uri, hosts, key }, days);
    directory.createKey(name, key);
    directory.writeCertificate(name, pem);
    const files = [directory.pathOf(name, 'crt'), directory.pathOf(name, 'key')];
    issued.push({ subject: uri, files, expires: expiryOf(pem) });
  }
  return issued;
}

/** Replaces certificates with new ones for the same keys, identities and hosts, plus `addedHosts`. */
export async function renewLeaves(
  directory: KeyDirectory,
  names: readonly string[],
  days: number,
  addedHosts: readonly string[] = [],
): Promise<Issued[]> {
  const authority = readAuthority(directory);
  const issued: Issued[] = [];
  for (const subject of names.map((name) => readSubject(directory, name, authority))) {
    const pem = await leafCertificate(
      authority,
      { ...subject, hosts: [...subject.hosts, ...addedHosts] },
      days,
    );
    directory.writeCertificate(subject.name, pem);
    issued.push({
      subject: subject.uri,
      files: [directory.pathOf(subject.name, 'crt')],
      expires: expiryOf(pem),
    });
  }
  return issued;
}

export function createBackupKey(directory: KeyDirectory): Issued {
  const name = 'backup-signing';
  directory.checkUnused(name, 'create a new key in another --dir');
  const key = generateKey('ml-dsa');
  directory.createKey(name, key);
  directory.createPublicKey(name, key);
  return { subject: 'signed backups', files: [directory.pathOf(name, 'pub'), directory.pathOf(name, 'key')] };
}

export function generateEncryptionKey(): string {
  return randomBytes(32).toString('hex');
}

export function createEncryptionKey(directory: KeyDirectory): Issued {
  const name = 'backup-encryption';
  directory.checkUnused(name, 'create a new key in another --dir');
  directory.create(name, 'key', `${generateEncryptionKey()}\n`);
  return { subject: 'encrypted backups', files: [directory.pathOf(name, 'key')] };
}

function readAuthority(directory: KeyDirectory): Authority {
  if (!directory.has('ca', 'key'))
    throw new CommandFailure(
      `${directory.pathOf('ca', 'key')} does not exist: set --dir to the directory of the cluster's CA. For a new CA, run flotilla cert ca first`,
    );
  const { key, certificate } = directory.read('ca');
  if (certificate.ca && certificate.validToDate.getTime() > Date.now())
    return { key, certificate: certificate.toString() };
  const problem = certificate.ca ? 'has expired' : 'is not a CA certificate';
  throw new CommandFailure(
    `${directory.pathOf('ca', 'crt')} ${problem}: create a new CA in another directory`,
  );
}

function readSubject(directory: KeyDirectory, name: string, authority: Authority): Subject {
  const { key, certificate } = directory.read(name);
  const entries = certificate.subjectAltName?.split(', ') ?? [];
  const valuesOf = (pattern: RegExp): string[] => entries.flatMap((entry) => pattern.exec(entry)?.[1] ?? []);
  const [uri] = valuesOf(/^URI:(flotilla:.*)/);
  const problem = `${directory.pathOf(name, 'crt')} cannot be renewed`;
  if (uri === undefined || certificate.ca)
    throw new CommandFailure(`${problem}: name a store or client certificate`);
  // Later certificates take the name from the CA. A certificate may have had its own name from the start.
  const [named, own] = [clusterOf(authority), uri.split('/')[2]];
  if (named !== undefined && named !== own && named !== issuersClusterOf(certificate.toString()))
    throw new CommandFailure(
      `${problem}, because it belongs to cluster ${own} and the CA to ${named}: create the new CA again, with --cluster ${own}`,
    );
  if (algorithmOf(authority.key) === 'ml-dsa' && key.asymmetricKeyType?.startsWith('ml-dsa-') !== true) {
    const advice = `move its files away, and run flotilla cert ${uri.split('/').at(-2)} ${name}`;
    throw new CommandFailure(`${problem}, because the CA is post-quantum and its key is not: ${advice}`);
  }
  return { name, uri, key, hosts: valuesOf(/^(?:DNS|IP Address):(.*)/) };
}

function expiryOf(pem: string): string {
  return new X509Certificate(pem).validToDate.toISOString();
}
