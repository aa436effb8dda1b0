import { createHash } from 'node:crypto';
import { startsWith } from './shared.ts';

/** The records of a value that is stored in parts. See "Adapters" in docs/internals/formats.md. */

/** The size of the largest record. */
export const PART_BYTES = 1_048_576;
export const PARTS_MAX = 32;
export const VALUE_BYTES_MAX: number = PARTS_MAX * PART_BYTES;
/** Parts can expire shortly before their reference. A value that lacks parts this close to its expiry counts as expired. */
export const EXPIRY_MARGIN_MS = 10_000;
/** Starts each reference, and each reserved key after the adapter's prefix. It is not valid UTF-8. */
export const MARKER: Buffer = Buffer.from('\xff\xffflotilla-parts-7c1e9b52d4a6f803/', 'latin1');

const REFERENCE = /^(\{[0-9a-f]{32}\}\d{1,8}) (\d{1,8}) (\d{1,4}) ([0-9a-f]{16})$/;
const RESERVED_NAME = /^(owner|part)\/(\{[0-9a-f]{32}\}\d{0,8})(\/\d{1,2})?$/;

/** What the key of a large value holds. */
export interface Reference {
  /** The upload's ID in braces, and the number of the value within the upload. */
  readonly id: string;
  readonly length: number;
  /** The length of the key without the adapter's prefix. */
  readonly keyLength: number;
  readonly keyHash: string;
}

export interface ReservedKey {
  readonly kind: 'owner' | 'part' | 'lease';
  /** The adapter's prefix. */
  readonly prefix: Uint8Array;
  readonly id: string;
}

function hashOf(key: Uint8Array): string {
  return createHash('sha256').update(key).digest('hex').slice(0, 16);
}

/** `key` excludes the adapter's prefix. */
export function encodeReference(key: Uint8Array, id: string, length: number): Buffer {
  const text = `${id} ${length} ${key.length} ${hashOf(key)}`;
  return Buffer.concat([MARKER, Buffer.from(text)]);
}

/** Parses a value that has the form of a reference. It is one only under the key that it names. */
export function referenceIn(value: Uint8Array | undefined): Reference | undefined {
  if (value === undefined || !startsWith(value, MARKER)) return undefined;
  const [, id, length, keyLength, keyHash] =
    REFERENCE.exec(Buffer.from(value).toString('latin1', MARKER.length)) ?? [];
  if (id === undefined || keyHash === undefined) return undefined;
  return {
    id,
    length: Number(length),
    keyLength: Number(keyLength),
    keyHash,
  };
}

/** Returns the adapter's prefix, or undefined if the reference was made for another key. */
export function adapterPrefixOf(key: Uint8Array, { keyLength, keyHash }: Reference): Uint8Array | undefined {
  const end = key.length - keyLength;
  return end >= 0 && hashOf(key.subarray(end)) === keyHash ? key.subarray(0, end) : undefined;
}

/** Recognizes a reserved key of any adapter. */
export function reservedKeyOf(key: Uint8Array): ReservedKey | undefined {
  if (!key.includes(0xff)) return undefined;
  const bytes = Buffer.from(key);
  const at = bytes.lastIndexOf(MARKER);
  if (at < 0) return undefined;
  const [, area, id, index] = RESERVED_NAME.exec(bytes.toString('latin1', at + MARKER.length)) ?? [];
  if (id === undefined) return undefined;
  const prefix = key.subarray(0, at);
  if (area === 'owner') return { kind: 'owner', prefix, id };
  return { kind: index === undefined ? 'lease' : 'part', prefix, id };
}

/** Recognizes a long key of any Keyv adapter. Whether a key is stored in this form depends on the length of its prefix. */
export function isHashedKeyvKey(key: Uint8Array): boolean {
  return key.includes(0xfe) && /keyv\/.*\xfe[0-9a-f]{64}$/s.test(Buffer.from(key).toString('latin1'));
}

export function ownerKey(prefix: Uint8Array, id: string): Buffer {
  return reserved(prefix, `owner/${id}`);
}

/** All values of an upload share one lease. */
export function leaseKey(prefix: Uint8Array, id: string): Buffer {
  return reserved(prefix, `part/${id.slice(0, id.indexOf('}') + 1)}`);
}

export function partKey(prefix: Uint8Array, id: string, index: number): Buffer {
  return reserved(prefix, `part/${id}/${index}`);
}

function reserved(prefix: Uint8Array, name: string): Buffer {
  return Buffer.concat([prefix, MARKER, Buffer.from(name)]);
}
