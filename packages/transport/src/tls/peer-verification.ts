import type { Duplex } from 'node:stream';
import { type PeerCertificate, TLSSocket } from 'node:tls';
import type { SocketPath } from '@flotilla/ports';
import { type CertificateName, certificateNameIn, certificateNameText } from './certificate-name.ts';

/** Returns the verified identity of the peer, or undefined without TLS or a valid certificate. */
export function provenName(stream: Duplex | undefined): CertificateName | undefined {
  if (!(stream instanceof TLSSocket) || !stream.authorized) return undefined;
  // Despite its type, this is null after the connection closes, while `authorized` stays true.
  const certificate = stream.getPeerCertificate() as PeerCertificate | null;
  return certificateNameIn(certificate?.subjectaltname);
}

/** Returns why {@link provenName} found no identity, as a phrase that follows "its certificate". */
export function verificationFailure(stream: Duplex): string {
  if (!(stream instanceof TLSSocket)) return 'is missing';
  if (stream.authorized) return 'names no store or client';
  // Despite its type, this may be a string. It is also set if no certificate was presented.
  return `failed verification (${String(stream.authorizationError)})`;
}

/**
 * Checks the identity of a dialled server after its chain has been verified. It must be a store, so that a
 * client certificate cannot impersonate one. `own` is undefined for a client without a certificate, which
 * accepts any cluster of the CA.
 */
export function checkStoreIdentity(
  theirs: PeerCertificate,
  own: CertificateName | undefined,
  path: SocketPath,
): Error | undefined {
  const name = certificateNameIn(theirs.subjectaltname);
  const isExpected = name?.role === 'store' && (own === undefined || name.cluster === own.cluster);
  if (isExpected) return undefined;
  const found = name === undefined ? 'no store or client' : certificateNameText(name);
  const wanted = `flotilla://${own?.cluster ?? 'CLUSTER'}/store/ID`;
  return new Error(`its certificate identifies ${found}, but ${path} requires ${wanted}`);
}
