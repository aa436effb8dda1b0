import { createPrivateKey, createPublicKey, type KeyObject, sign, verify } from 'node:crypto';
import { decodeTextFile } from '@flotilla/base';
import { normalizePem } from '@flotilla/base/internal/secret-text';
import { InvalidArgumentError } from '../../errors.ts';

/**
 * ML-DSA signatures of manifests. A manifest holds the checksums of its files and of its base's manifest, so one
 * signature covers everything that a restore reads.
 */

type Pem = string | Uint8Array;

/** Keeps a signature from being valid for any other use of the key. */
const PREFIX = 'flotilla backup manifest\n';

function readKey(pem: Pem, what: string, parse: (pem: string) => KeyObject): KeyObject {
  let cause: unknown;
  try {
    const key = parse(normalizePem(decodeTextFile(Buffer.from(pem))));
    if (key.asymmetricKeyType?.startsWith('ml-dsa-') === true) return key;
  } catch (error) {
    cause = error;
  }
  throw new InvalidArgumentError(`${what} in PEM form: create one with flotilla cert backup-key`, { cause });
}

/** Throws at once if the key is unusable. Signatures are in base64. */
export function signerOf(pem: Pem): (text: string) => string {
  const key = readKey(pem, 'the signing key is not an ML-DSA private key', createPrivateKey);
  return (text) => sign(null, Buffer.from(PREFIX + text), key).toString('base64');
}

/** Verifies the signature of `text`. `pem` is the public key or the private key. */
export function isValidSignature(pem: Pem, text: string, signature: string): boolean {
  const key = readKey(pem, 'the verification key is not an ML-DSA key', createPublicKey);
  return verify(null, Buffer.from(PREFIX + text), key, Buffer.from(signature, 'base64'));
}
