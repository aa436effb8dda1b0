import { authorityCertificate, generateKey, leafCertificate } from '../security/cert/x509.ts';

/** Returns a new CA, and a certificate by it for 127.0.0.1, in PEM form. */
export async function privateCertificate(): Promise<Readonly<Record<'ca' | 'cert' | 'key', string>>> {
  const [caKey, key] = [generateKey('ecdsa'), generateKey('ecdsa')];
  const ca = await authorityCertificate('test', caKey, 30);
  const subject = { name: 'server', uri: 'urn:test:server', hosts: ['127.0.0.1'], key };
  const cert = await leafCertificate({ certificate: ca, key: caKey }, subject, 30);
  return { ca, cert, key: key.export({ type: 'pkcs8', format: 'pem' }).toString() };
}
