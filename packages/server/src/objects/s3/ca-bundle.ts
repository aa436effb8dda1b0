import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext, getCACertificates, type SecureContext } from 'node:tls';
import { decodeTextFile } from '@flotilla/base';
import { normalizePem } from '@flotilla/base/internal/secret-text';

/** The CAs of `AWS_CA_BUNDLE`. The AWS command line reads this variable, but the SDK does not. */

/** Also matches a block without its end, which OpenSSL would skip together with all later ones. */
const BLOCK = /-----BEGIN (?:TRUSTED )?CERTIFICATE-----[^-]*(?:-----END (?:TRUSTED )?CERTIFICATE-----)?/g;

function caBundlePath(): string | undefined {
  return process.env.AWS_CA_BUNDLE || undefined;
}

function isCertificate(data: string | Buffer): boolean {
  try {
    new X509Certificate(data);
    return true;
  } catch {
    return false;
  }
}

/** Returns the certificates of a file, or what is wrong with it. */
export function parseCaBundle(bytes: Buffer): readonly string[] | string {
  const text = normalizePem(decodeTextFile(bytes));
  const blocks = text.match(BLOCK) ?? [];
  const corrupt = blocks.findIndex((block) => !isCertificate(block));
  if (corrupt >= 0)
    return `has a corrupt certificate (${corrupt + 1} of ${blocks.length}): copy the file again`;
  if (blocks.length > 0) return blocks;
  if (text.trim() === '') return "is empty: add the certificate of the S3 server's CA";
  if (isCertificate(bytes))
    return 'is in DER form: convert it with `openssl x509 -inform der -in FILE -out ca.pem`';
  return 'has no certificate in PEM form: it must hold a line "-----BEGIN CERTIFICATE-----"';
}

function readCaBundle(path: string): readonly string[] | string {
  try {
    return parseCaBundle(readFileSync(path));
  } catch (error) {
    const [cause] = (error as Error).message.split(',');
    return `cannot be read (${cause}): name a readable PEM file of CA certificates`;
  }
}

/**
 * Returns a context that trusts the default CAs and those of the bundle, or undefined without a usable bundle.
 * The variable is often set for other programs, so it must not break a connection that works without it.
 */
export function caBundleContext(): SecureContext | undefined {
  const path = caBundlePath();
  if (path === undefined) return undefined;
  const bundle = readCaBundle(path);
  return typeof bundle === 'string'
    ? undefined
    : createSecureContext({ ca: [...getCACertificates(), ...bundle] });
}

/** Says what to do about a server whose certificate is not trusted. */
export function caBundleAdvice(): string {
  const path = caBundlePath();
  if (path === undefined) return 'set AWS_CA_BUNDLE to a PEM file with its root CA';
  const bundle = readCaBundle(path);
  return typeof bundle === 'string'
    ? `AWS_CA_BUNDLE: ${JSON.stringify(path)} ${bundle}`
    : `add its root CA and any intermediate ones to ${JSON.stringify(path)}, which AWS_CA_BUNDLE names, and restart this process`;
}
