import { constants, createPrivateKey, X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContext, type SecureVersion } from 'node:tls';
import { UsageError } from '@flotilla/base';
import { certificateBlocks, normalizePem } from '@flotilla/base/internal/secret-text';
import { type CertificateName, certificateNameIn, certificateNameText } from './certificate-name.ts';

/** PEM-encoded material. `ca` and `cert` may each hold several certificates. */
export interface TlsMaterial {
  /** The only trusted CAs. The system trust store is not used. */
  readonly ca: string;
  /** The leaf certificate, followed by any intermediate certificates. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** Whether the key exchange must be post-quantum. OpenSSL prefers one by itself since version 3.5. */
  readonly postQuantum?: 'prefer' | 'require' | undefined;
}

const MIN_VERSION: SecureVersion = 'TLSv1.3';
const POST_QUANTUM_GROUP = 'X25519MLKEM768';

/** The certificate and trusted CAs of one endpoint. Immutable: renewal creates a new instance. */
export class TlsIdentity {
  /** Undefined without a certificate of its own. */
  readonly name: CertificateName | undefined;
  /** The earliest expiry of any certificate in use, in Unix milliseconds. */
  readonly expiresAtMs: number;
  /** For servers. */
  readonly options: {
    readonly ca: string;
    readonly cert: string | undefined;
    readonly key: string | undefined;
    readonly minVersion: SecureVersion;
    readonly secureOptions: number;
    readonly ecdhCurve?: string;
  };
  /** For dials. */
  readonly context: SecureContext;

  /** Throws a `UsageError` that names the invalid input and the reason. `details.inputs` lists the members at fault. */
  constructor({ ca, cert, key: keyText, postQuantum = 'prefer' }: TlsMaterial) {
    const key = keyText && normalizePem(keyText);
    const authorities = certificatesIn(ca, 'ca');
    const own = cert === undefined ? [] : certificatesIn(cert, 'cert');
    if ((cert === undefined) !== (key === undefined)) {
      throw new UsageError('a certificate requires its key: provide both or neither', {
        inputs: ['cert', 'key'],
      });
    }
    if (key !== undefined) checkKey(key);
    this.name = own[0] === undefined ? undefined : nameOf(own[0]);
    const isIssued = own.some((each) => authorities.some((authority) => isIssuedBy(each, authority)));
    if (own.length > 0 && !isIssued) {
      throw new UsageError(
        'the certificate was not issued by the configured CA, so peers would reject it. If the CA was rotated, ' +
          'renew the certificate with flotilla cert renew. If an intermediate CA issued it, ' +
          'complete the chain: append the intermediate certificates to it',
        {
          inputs: ['cert', 'ca'],
        },
      );
    }
    if (own[0]?.ca === true) {
      throw new UsageError(
        'the certificate is a CA certificate, so its key could be used to impersonate any store: reissue it ' +
          'with basicConstraints=CA:FALSE',
        { inputs: ['cert'] },
      );
    }
    this.expiresAtMs = Math.min(...[...authorities, ...own].map(({ validTo }) => Date.parse(validTo)));
    // Re-encode the chain: OpenSSL skips a certificate that begins on the line where another ends.
    const ownText = own.length === 0 ? undefined : own.join('');
    this.options = {
      ca: authorities.join(''),
      cert: ownText,
      key,
      minVersion: MIN_VERSION,
      // A resumed session presents no certificate, so an expired one would keep working. TLS 1.3 still sends
      // tickets, but they only refer to a session cache, which Node does not keep.
      secureOptions: constants.SSL_OP_NO_TICKET,
      ...keyExchange(postQuantum),
    };
    try {
      this.context = createSecureContext(this.options);
    } catch (cause) {
      const why = (cause as Error).message;
      throw new UsageError(
        `the key cannot be used with the certificate: ${why}`,
        { inputs: ['key', 'cert'] },
        { cause },
      );
    }
  }
}

function keyExchange(postQuantum: string): { readonly ecdhCurve?: string } {
  if (postQuantum === 'prefer') return {};
  if (postQuantum !== 'require') throw new UsageError("postQuantum must be 'prefer' or 'require'");
  // Both accept `ecdhCurve` and ignore it.
  if ('bun' in process.versions || 'deno' in process.versions)
    throw new UsageError(
      'Bun and Deno cannot require a post-quantum key exchange: require it on the stores, or use Node.js',
    );
  const options = { ecdhCurve: POST_QUANTUM_GROUP };
  try {
    createSecureContext(options);
  } catch (cause) {
    const problem = `a post-quantum key exchange is required, but OpenSSL ${process.versions.openssl} lacks ${POST_QUANTUM_GROUP}`;
    throw new UsageError(`${problem}: use a Node.js with OpenSSL 3.5 or later`, {}, { cause });
  }
  return options;
}

function checkKey(pem: string): void {
  try {
    createPrivateKey(pem);
  } catch (cause) {
    const advice = 'convert it with openssl pkey';
    throw new UsageError(
      `the key must be an unencrypted private key in PEM form: ${advice}`,
      { inputs: ['key'] },
      { cause },
    );
  }
}

function certificatesIn(pem: string, input: 'ca' | 'cert'): X509Certificate[] {
  const what = input === 'ca' ? 'the CA certificate' : 'the certificate';
  const details = { inputs: [input] };
  const blocks = certificateBlocks(pem);
  if (blocks.length === 0) {
    throw new UsageError(
      `${what} is not in PEM form: it must hold a line "-----BEGIN CERTIFICATE-----"`,
      details,
    );
  }
  try {
    return blocks.map((block) => new X509Certificate(block));
  } catch (cause) {
    throw new UsageError(
      `${what} cannot be read, because the text between BEGIN and END is incomplete or has other characters: copy it again (${(cause as Error).message})`,
      details,
      { cause },
    );
  }
}

export function isIssuedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}

function nameOf(certificate: X509Certificate): CertificateName {
  const name = certificateNameIn(certificate.subjectAltName);
  if (name !== undefined) return name;
  const example = certificateNameText({ cluster: 'CLUSTER', role: 'store', id: 's1' });
  throw new UsageError(
    `the certificate has no valid identity: it needs exactly one URI like ${example} among its subject ` +
      `alternative names, and has ${certificate.subjectAltName ?? 'none'}`,
    { inputs: ['cert'] },
  );
}
