export interface Signer {
  /** 32 bytes. */
  readonly publicKey: Uint8Array;
  /** Returns 64 bytes, which depend only on the key and the message. */
  sign(message: Uint8Array): Uint8Array;
}

/** Ed25519 and SHA-256. */
export interface Signing {
  /** Returns a signer for `privateKey`, which is 32 random bytes. */
  signer(privateKey: Uint8Array): Signer;
  /** Whether a signature is valid. It never throws, whatever the bytes. */
  verify(publicKey: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean;
  sha256(bytes: Uint8Array): Uint8Array;
}
