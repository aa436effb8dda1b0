import { quote } from '@flotilla/base';
import { InvalidArgumentError } from '../errors.ts';
import { AFTER_PART, PART_END } from './key-parts.ts';

/** The keys and the records of collections. Clients of all versions share them, so a change needs a new `LAYOUT`. */

export const LAYOUT = 1;

export const ROOT = 'collection/';
export const CATALOGS: string = `${ROOT}catalog/`;
/** The start of every partition that has a hash tag. */
export const TAGGED: string = `${ROOT}{`;
export const UNTAGGED: string = `${ROOT}all/`;

/** The first key of a partition. A range delete removes it first, and the rest of the partition is then refused. */
export const DEFINITION = 'definition';
export const ENTRIES = 'index/';
export const MIGRATIONS = 'migrations';
/** The last record that the indexes being built have reached. */
export const POSITION = 'position';
export const RECORDS = 'record/';

/** The index that every collection has, whose fields are those of the key. */
export const PRIMARY = 'primary';

export const NAME: RegExp = /^[\w.-]{1,64}$/;

export interface Index {
  readonly name: string;
  readonly fields: readonly string[];
  readonly unique: boolean;
  /** What the schema returned for absent fields when the index was added. Older code may still omit them. */
  readonly defaults?: Readonly<Record<string, unknown>>;
}

/** Writers maintain an index unless it is `dropping`. Queries use it only if it is `ready`. */
export interface StoredIndex extends Index {
  readonly state: 'building' | 'ready' | 'dropping';
}

/** The fields that identify a record. They never change. */
export interface Shape {
  readonly partition?: string | undefined;
  readonly key: readonly string[];
}

/** Says which indexes one partition has. Every write checks its version. */
export interface Definition extends Shape {
  readonly layout: number;
  readonly indexes: readonly StoredIndex[];
  /** It has records that no schema has seen, so an application must check them before it queries an index. */
  readonly imported?: true;
}

/** Says which indexes all partitions should have. An index is `ready` once a build has visited them all. */
export interface Catalog extends Definition {
  /** The migrations that have started. A new partition needs none of them. */
  readonly migrations: readonly string[];
  /** The indexes whose last build has failed. Code that declares one must be able to correct the records. */
  readonly failed?: readonly string[];
}

/** By name, the last record that a migration has changed in a partition, or true if it has finished there. */
export type Migrations = readonly (readonly [name: string, position: string | true])[];

/** Returns the prefix of a partition. A collection without partitions has no `tag`. */
export function partitionPrefix(name: string, tag: string | undefined): string {
  return tag === undefined ? `${UNTAGGED}${name}/` : `${TAGGED}${tag}}/${name}/`;
}

export function entriesOf(index: string): string {
  return `${ENTRIES}${index}/`;
}

/** A range of keys within a partition. */
export interface Span {
  readonly from: string;
  readonly to: string;
}

/** Returns the start of the keys that follow this one. It is no longer than a key of parts, which may be of the greatest length. */
export function keyAfter(key: string): string {
  return key.endsWith(PART_END) ? key.slice(0, -1) + AFTER_PART : `${key}\0`;
}

/** Returns the keys with a prefix that ends with an ASCII character. With `after`, they follow `prefix + after`. */
export function spanOf(prefix: string, after?: string): Span {
  const to = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  return { from: after === undefined ? prefix : keyAfter(prefix + after), to };
}

export function checkName(what: string, name: unknown): asserts name is string {
  if (typeof name !== 'string' || !NAME.test(name))
    throw new InvalidArgumentError(
      `${typeof name === 'string' ? quote(name) : String(name)} is not a name of ${what}: use 1 to 64 letters, digits, "_", "." or "-"`,
    );
}
