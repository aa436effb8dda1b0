/** The JSON responses of the console's key browser. */

export interface BrowsedKey {
  /** In hexadecimal. */
  readonly key: string;
  readonly version: number;
  /** Null if the record does not expire. */
  readonly ttlMs: number | null;
  readonly shard: number;
  readonly gid: number;
}

/** The response of `/client/keys`. */
export interface BrowsedPage {
  readonly keys: readonly BrowsedKey[];
  readonly hasMore: boolean;
}

/** The response of `/client/value`. */
export interface BrowsedRecord extends BrowsedKey {
  readonly createVersion: number;
  /** In base64. */
  readonly value: string;
}
