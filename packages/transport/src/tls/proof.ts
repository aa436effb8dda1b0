import type { Duplex } from 'node:stream';
import { type PeerCertificate, TLSSocket } from 'node:tls';
import type { SocketPath } from '@flotilla/ports';
import { type CertificateName, certificateNameIn, certificateNameText } from './certificate-name.ts';

/** Whom the other end of a connection has proved to be; undefined without TLS or a certificate that counts. */
export function provenName(stream: Duplex | undefined): CertificateName | undefined {
  if (!(stream instanceof TLSSocket) || !stream.authorized) return undefined;
  // Null once the connection is gone, whatever the types say, while `authorized` stays.
  const certificate = stream.getPeerCertificate() as PeerCertificate | null;
  return certificateNameIn(certificate?.subjectaltname);
}

/** Why {@link provenName} found nobody, as the end of a sentence that begins with the certificate. */
export function noProofBecause(stream: Duplex): string {
  if (!(stream instanceof TLSSocket)) return 'is missing';
  if (stream.authorized) return 'names no store or client';
  // Text or error, whatever the types say; without any certificate too.
  return `does not count (${String(stream.authorizationError)})`;
}

/**
 * Why the one that was dialled is not believed, after its certificate was found to come from the authority. Only
 * stores are dialled, so that nobody with the certificate of a client can stand in for one. `own` is missing
 * where a client has no certificate: then any cluster of that authority will do.
 */
export function objectionTo(
  theirs: PeerCertificate,
  own: CertificateName | undefined,
  path: SocketPath,
): Error | undefined {
  const name = certificateNameIn(theirs.subjectaltname);
  const isExpected = name?.role === 'store' && (own === undefined || name.cluster === own.cluster);
  if (isExpected) return undefined;
  const found = name === undefined ? 'nobody' : certificateNameText(name);
  const wanted = `flotilla://${own?.cluster ?? 'CLUSTER'}/store/ID`;
  return new Error(`its certificate speaks for ${found}, and ${path} needs one for ${wanted}`);
}
