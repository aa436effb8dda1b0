/** The JSON responses of the console's key browser. */

export interface ValuePreview {
  /** The length of the whole value. */
  readonly size: number;
  /** Its first bytes in hexadecimal. Absent if the value is large or cold. */
  readonly start?: string;
  /** Known only for values that are small enough for a preview. */
  readonly isCold?: boolean;
}

export interface BrowsedKey {
  /** In hexadecimal. */
  readonly key: string;
  readonly version: number;
  /** Null if the record does not expire. */
  readonly ttlMs: number | null;
  readonly shard: number;
  readonly gid: number;
  /** Only in a page, and from format 4. */
  readonly preview?: ValuePreview | undefined;
}

/** The response of `/client/keys`. */
export interface BrowsedPage {
  readonly keys: readonly BrowsedKey[];
  /** In hexadecimal. Each is a prefix that ends with the requested delimiter, and `keys` omits its keys. */
  readonly folders: readonly string[];
  /** The next page starts after the greatest key or folder. */
  readonly hasMore: boolean;
}

/** The response of `/client/value`. */
export interface BrowsedRecord extends BrowsedKey {
  readonly createVersion: number;
  /** In base64. */
  readonly value: string;
}

/** The response of `/client/tags`, `/client/sizes` and `/client/disk`. */
export interface UsageTable {
  readonly head: readonly string[];
  /** A cell is a text, or a part of a key in hexadecimal. */
  readonly rows: readonly (readonly (string | { readonly key: string })[])[];
  /** Why the table is partial or empty, if it is. */
  readonly note: string;
}
