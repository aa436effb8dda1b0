import { once } from 'node:events';
import { duplexPair } from 'node:stream';
import { connect, createServer, type SecureContextOptions, type TLSSocket } from 'node:tls';

/** The roles in which a certificate would be rejected, each with OpenSSL's reason. */
export type Rejections = { readonly server?: string; readonly client?: string };

const INCOMPLETE_CHAIN = 'complete its chain: append every intermediate certificate to it';

const ADVICE: Readonly<Record<string, string>> = {
  INVALID_PURPOSE: 'reissue it with the extended key usages serverAuth and clientAuth',
  UNABLE_TO_GET_ISSUER_CERT: 'add the issuers of the CA, up to the self-signed root, to the CA file',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: INCOMPLETE_CHAIN,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: INCOMPLETE_CHAIN,
  CERT_HAS_EXPIRED: 'renew it or its expired issuer',
  CERT_NOT_YET_VALID: 'check the clocks of this machine and of the issuer',
};

/**
 * Performs a handshake in memory between two ends with the same certificate and CAs, so that every rule of
 * OpenSSL is checked. `allowPartialTrustChain` affects only the server role.
 */
export async function checkHandshake(options: SecureContextOptions): Promise<Rejections> {
  const [near, far] = duplexPair();
  try {
    const server = createServer({ ...options, requestCert: true, rejectUnauthorized: false });
    const accepted = new Promise<TLSSocket>((resolve, reject) => {
      server.on('secureConnection', resolve).on('tlsClientError', reject).emit('connection', far);
    });
    const client = connect({
      ...options,
      socket: near,
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    }).on('error', () => {});
    const [peer] = await Promise.all([accepted, once(client, 'secureConnect')]);
    return {
      ...(client.authorized ? {} : { server: String(client.authorizationError) }),
      ...(peer.authorized ? {} : { client: String(peer.authorizationError) }),
    };
  } catch (error) {
    const { message } = error as Error;
    return { server: message, client: message };
  } finally {
    near.destroy();
    far.destroy();
  }
}

/** Whether only the validity period is at fault. */
export function isUntimely(rejections: Rejections): boolean {
  return Object.values(rejections).every((reason) => /^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/.test(reason));
}

/** Returns undefined if there is no rejection. */
export function describeRejections(rejections: Rejections): string | undefined {
  const reason = rejections.server ?? rejections.client;
  if (reason === undefined) return undefined;
  const roles = Object.keys(rejections).join(' and ');
  const advice = ADVICE[reason] ?? 'check its chain with openssl verify';
  return `the certificate fails verification for a TLS ${roles} (${reason}): ${advice}`;
}
