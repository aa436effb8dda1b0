/** Why a request failed. After `unavailable`, a write or delete may have taken effect, or may still do so at any time. */
interface ObjectFailure {
  /** `missing`: the object does not exist, or ends before the requested range does. `denied`: a retry will not help. */
  readonly kind: 'missing' | 'denied' | 'unavailable';
  /** Describes the failure. It never contains credentials. */
  readonly message: string;
}

export type ObjectResult<T> =
  { readonly ok: true; readonly value: T } | ({ readonly ok: false } & ObjectFailure);

export interface ObjectPage {
  /** In ascending order of name, unless the store uses tokens. A page with a token may be empty. */
  readonly objects: readonly { readonly name: string; readonly bytes: number }[];
  readonly more: boolean;
  /** Requests the next page. Without a token, that page starts after the last name of this one. */
  readonly token?: string | undefined;
}

/**
 * Immutable objects under one destination. Names are relative to it, and their segments are separated by `/`. Each method calls
 * `done` exactly once, in a later turn and within a bounded time. None throws.
 */
export interface ObjectStore {
  /**
   * Uploads an object. On success the object is durable and visible to every store. A partial object is never
   * visible. Retains `bytes` until `done`.
   */
  put(name: string, bytes: Uint8Array, done: (result: ObjectResult<void>) => void): void;
  /** Reads exactly `length` bytes with one request. The caller owns them, and must verify them. */
  read(name: string, offset: number, length: number, done: (result: ObjectResult<Uint8Array>) => void): void;
  /** Succeeds if the object does not exist. */
  delete(name: string, done: (result: ObjectResult<void>) => void): void;
  /**
   * Lists up to 1,000 objects whose names start with `prefix`, which ends in `/`, and sort after `after`. The `token` of the
   * previous page takes precedence over `after`.
   */
  list(prefix: string, after: string, done: (result: ObjectResult<ObjectPage>) => void, token?: string): void;
}

/** Returns the store for an `s3://` URL or an absolute path, without I/O. An unusable destination fails each request. */
export type OpenObjectStore = (destination: string) => ObjectStore;
