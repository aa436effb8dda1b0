import { createPrivateKey, createPublicKey, hash, sign, verify } from 'node:crypto';
import { plainBytes } from '@flotilla/base';
import type { Signing } from '@flotilla/ports';

/** What precedes the 32 bytes of an Ed25519 private key in PKCS #8 (RFC 8410). */
const PKCS8_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');

export const nodeSigning: Signing = {
  signer(privateKey) {
    const der = Buffer.concat([PKCS8_PREFIX, privateKey]);
    const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
    const { x = '' } = createPublicKey(key).export({ format: 'jwk' });
    return {
      publicKey: new Uint8Array(Buffer.from(x, 'base64url')),
      sign: (message) => plainBytes(sign(null, message, key)),
    };
  },

  verify(publicKey, message, signature) {
    // OpenSSL imports a JWK many times faster than DER.
    const key = { kty: 'OKP', crv: 'Ed25519', x: Buffer.from(publicKey).toString('base64url') };
    try {
      return verify(null, message, { key, format: 'jwk' }, signature);
    } catch {
      return false;
    }
  },

  sha256: (bytes) => hash('sha256', bytes, 'buffer'),
};
