import 'reflect-metadata';
import { createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  type Extension,
  KeyUsageFlags,
  KeyUsagesExtension,
  Name,
  PublicKey,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509';
import { CommandFailure } from '../../framework/failure.ts';

/** Generates keys and builds certificates in memory. */

const CA_NAME = 'Flotilla CA';
const DAY_MS = 86_400_000;
/** A certificate is valid at once on a machine whose clock is behind. */
const BACKDATE_MS = 3_600_000;

export type Algorithm = 'ecdsa' | 'ml-dsa';

const signingAlgorithms = {
  ecdsa: { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' },
  'ml-dsa': { name: 'ML-DSA-65' },
} as const;

export interface Authority {
  /** PEM. */
  readonly certificate: string;
  readonly key: KeyObject;
}

export interface Subject {
  readonly name: string;
  readonly uri: string;
  readonly hosts: readonly string[];
  readonly key: KeyObject;
}

export function generateKey(algorithm: Algorithm): KeyObject {
  return algorithm === 'ecdsa'
    ? generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey
    : generateKeyPairSync('ml-dsa-65').privateKey;
}

export function algorithmOf(caKey: KeyObject): Algorithm {
  if (caKey.asymmetricKeyType === 'ml-dsa-65') return 'ml-dsa';
  if (caKey.asymmetricKeyDetails?.namedCurve === 'prime256v1') return 'ecdsa';
  throw new CommandFailure(
    "the CA's key is neither ECDSA P-256 nor ML-DSA-65: issue certificates with the tool that created it",
  );
}

/** Returns the cluster name that {@link authorityCertificate} recorded; undefined for any other CA. */
export function clusterOf({ certificate }: Authority): string | undefined {
  return clusterIn(new X509Certificate(certificate).subjectName);
}

/** Like {@link clusterOf}, for the CA that has signed a certificate. */
export function issuersClusterOf(certificate: string): string | undefined {
  return clusterIn(new X509Certificate(certificate).issuerName);
}

function clusterIn(name: Name): string | undefined {
  return name.getField('CN')[0] === CA_NAME ? name.getField('O')[0] : undefined;
}

export function authorityCertificate(cluster: string, key: KeyObject, days: number): Promise<string> {
  const self = { name: new Name([{ O: [cluster] }, { CN: [CA_NAME] }]), key };
  return sign(self, self, Date.now() + days * DAY_MS, [
    new BasicConstraintsExtension(true, 0, true),
    new KeyUsagesExtension(KeyUsageFlags.keyCertSign, true),
  ]);
}

/** The certificate ends no later than its CA. It serves both ends of a connection: only the URI gives it a role. */
export function leafCertificate(
  authority: Authority,
  { name, uri, hosts, key }: Subject,
  days: number,
): Promise<string> {
  const ca = new X509Certificate(authority.certificate);
  const caKeyId = ca.getExtension(SubjectKeyIdentifierExtension)?.keyId;
  const endMs = Math.min(Date.now() + days * DAY_MS, ca.notAfter.getTime());
  const hostNames = hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }) as const);
  return sign(
    { name: ca.subjectName, key: authority.key },
    { name: new Name([{ CN: [name] }]), key },
    endMs,
    [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth]),
      new SubjectAlternativeNameExtension([{ type: 'url', value: uri }, ...hostNames]),
      // During a rotation, two trusted CAs have the same name.
      ...(caKeyId === undefined ? [] : [new AuthorityKeyIdentifierExtension(caKeyId)]),
    ],
  );
}

interface Party {
  readonly name: Name;
  readonly key: KeyObject;
}

async function sign(
  issuer: Party,
  subject: Party,
  endMs: number,
  extensions: readonly Extension[],
): Promise<string> {
  const signingAlgorithm = signingAlgorithms[algorithmOf(issuer.key)];
  const publicKey = new PublicKey(createPublicKey(subject.key).export({ type: 'spki', format: 'der' }));
  const certificate = await X509CertificateGenerator.create({
    issuer: issuer.name,
    subject: subject.name,
    publicKey,
    signingKey: issuer.key.toCryptoKey(signingAlgorithm, false, ['sign']),
    signingAlgorithm,
    notBefore: new Date(Date.now() - BACKDATE_MS),
    notAfter: new Date(endMs),
    extensions: [...extensions, await SubjectKeyIdentifierExtension.create(publicKey)],
  });
  return `${certificate.toString('pem')}\n`;
}
