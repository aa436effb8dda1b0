/** What a client proved when it connected. The store maps it to a user again whenever users or roles change. */
export interface Credential {
  /** An `operator` holds a secret of a store, and is an admin whatever the users and roles say. */
  readonly kind: 'none' | 'certificate' | 'token' | 'operator';
  /** The name in the certificate, the token's SHA-256 in hexadecimal, or a description of the operator. */
  readonly id: string;
  /** Whether the store's own settings admit the client. That suffices while access control is disabled. */
  readonly isTrusted: boolean;
}

/** A client of a network that does not authenticate. */
export const ANONYMOUS: Credential = { kind: 'none', id: '', isTrusted: true };
