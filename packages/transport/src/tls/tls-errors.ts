/** Classifies the errors of a TLS handshake. Their codes come from OpenSSL, and can differ between its versions. */

/** OpenSSL reads the answer as the header of a record. Its versions check the fields in different orders. */
const NOT_A_RECORD = /^ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/;
const UNTRUSTED =
  /SELF_SIGNED_CERT|UNABLE_TO_GET_ISSUER_CERT|UNABLE_TO_VERIFY_LEAF_SIGNATURE|CERT_SIGNATURE_FAILURE/;

/** Whether the other end answered a TLS handshake in another protocol. */
export function lacksTls(error: NodeJS.ErrnoException): boolean {
  return NOT_A_RECORD.test(error.code ?? '');
}

/** Whether the chain of the other end leads to none of the trusted CAs. */
export function isUntrusted(error: NodeJS.ErrnoException): boolean {
  return UNTRUSTED.test(error.code ?? '');
}
