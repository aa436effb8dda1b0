import { constants, X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContext, type SecureVersion } from 'node:tls';
import { UsageError } from '@flotilla/base';
import { type CertificateName, certificateNameIn, certificateNameText } from './certificate-name.ts';

/** PEM texts. Every one may hold several certificates. */
export interface TlsMaterial {
  /** The authorities whose certificates are believed; no others are, those of the system neither. */
  readonly ca: string;
  /** The own certificate, followed by those between it and the authority, if there are any. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

const MIN_VERSION: SecureVersion = 'TLSv1.3';

/** What one end of a connection shows and believes. Never changes: a renewed certificate is another one. */
export class TlsIdentity {
  /** Undefined without a certificate of its own. */
  readonly name: CertificateName | undefined;
  /** Wall clock, ms; of whichever certificate in use ends first. */
  readonly expiresAtMs: number;
  /** For servers. */
  readonly options: {
    readonly ca: string;
    readonly cert: string | undefined;
    readonly key: string | undefined;
    readonly minVersion: SecureVersion;
    readonly secureOptions: number;
  };
  /** For dials. */
  readonly context: SecureContext;

  /** Throws `UsageError` that says which of the texts cannot be used, and why. */
  constructor({ ca, cert, key }: TlsMaterial) {
    const authorities = certificatesIn(ca, 'the certificate of the authority');
    const own = cert === undefined ? [] : certificatesIn(cert, 'the certificate');
    if ((cert === undefined) !== (key === undefined)) {
      throw new UsageError('a certificate and its key belong together: give both or none');
    }
    this.name = own[0] === undefined ? undefined : nameOf(own[0]);
    const isIssued = own.some((each) => authorities.some((authority) => comesFrom(each, authority)));
    if (own.length > 0 && !isIssued) {
      throw new UsageError('the certificate was not issued by the authority, so nobody would believe it');
    }
    if (own[0]?.ca === true) {
      throw new UsageError(
        'the certificate may issue others, so whoever gets hold of its key could be any store: make it anew with ' +
          'basicConstraints=CA:FALSE',
      );
    }
    this.expiresAtMs = Math.min(...[...authorities, ...own].map(({ validTo }) => Date.parse(validTo)));
    // Written anew: OpenSSL passes over a certificate that begins on the line where another one ends.
    const ownText = own.length === 0 ? undefined : own.join('');
    this.options = {
      ca: authorities.join(''),
      cert: ownText,
      key,
      minVersion: MIN_VERSION,
      // A resumed session shows no certificate, so one that has ended would go on opening connections. TLS 1.3
      // still sends tickets, but they only point into a cache of sessions, and Node keeps none.
      secureOptions: constants.SSL_OP_NO_TICKET,
    };
    try {
      this.context = createSecureContext(this.options);
    } catch (cause) {
      const why = (cause as Error).message;
      throw new UsageError(`the key cannot be used with the certificate: ${why}`, {}, { cause });
    }
  }
}

function certificatesIn(pem: string, what: string): X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  if (blocks.length === 0) {
    throw new UsageError(`${what} is not in PEM form: it must hold a line "-----BEGIN CERTIFICATE-----"`);
  }
  try {
    return blocks.map((block) => new X509Certificate(block));
  } catch (cause) {
    throw new UsageError(`${what} cannot be read: ${(cause as Error).message}`, {}, { cause });
  }
}

function comesFrom(certificate: X509Certificate, authority: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}

function nameOf(certificate: X509Certificate): CertificateName {
  const name = certificateNameIn(certificate.subjectAltName);
  if (name !== undefined) return name;
  const example = certificateNameText({ cluster: 'CLUSTER', role: 'store', id: 's1' });
  throw new UsageError(
    `the certificate does not say whose it is: it needs exactly one URI like ${example} among its subject ` +
      `alternative names, and has ${certificate.subjectAltName ?? 'none'}`,
  );
}
