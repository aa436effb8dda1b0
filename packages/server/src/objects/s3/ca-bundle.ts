import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext, type SecureContext } from 'node:tls';
import { UsageError } from '@flotilla/base';
import { normalizePem } from '@flotilla/base/internal/secret-text';

/** The CAs of `AWS_CA_BUNDLE`. The AWS command line reads this variable, but the SDK does not. */

/** Also matches a block without its end, which OpenSSL would skip together with all later ones. */
const BLOCK = /-----BEGIN (?:TRUSTED )?CERTIFICATE-----[^-]*(?:-----END (?:TRUSTED )?CERTIFICATE-----)?/g;

export function caBundlePath(): string | undefined {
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

function unusable(path: string, problem: string): UsageError {
  return new UsageError(`AWS_CA_BUNDLE: ${JSON.stringify(path)} ${problem}`);
}

function readBundle(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    const [cause] = (error as Error).message.split(',');
    throw unusable(path, `cannot be read (${cause}): name a readable PEM file of CA certificates`);
  }
}

function certificatesIn(path: string): string[] {
  const bytes = readBundle(path);
  const text = normalizePem(bytes.toString());
  const blocks = text.match(BLOCK) ?? [];
  const corrupt = blocks.findIndex((block) => !isCertificate(block));
  if (corrupt >= 0)
    throw unusable(
      path,
      `has a corrupt certificate (${corrupt + 1} of ${blocks.length}): copy the file again`,
    );
  if (blocks.length > 0) return blocks;
  if (text.trim() === '') throw unusable(path, "is empty: add the certificate of the S3 server's CA");
  if (isCertificate(bytes))
    throw unusable(path, 'is in DER form: convert it with `openssl x509 -inform der -in FILE -out ca.pem`');
  throw unusable(path, 'has no certificate in PEM form: it must hold a line "-----BEGIN CERTIFICATE-----"');
}

/** Returns a context that trusts only the CAs of the bundle, or undefined without the variable. */
export function caBundleContext(): SecureContext | undefined {
  const path = caBundlePath();
  return path === undefined ? undefined : createSecureContext({ ca: certificatesIn(path) });
}
