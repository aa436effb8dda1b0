import { binaryText, quote } from '@flotilla/base';
import type { KeyRange } from '../core/index.ts';
import { InvalidArgumentError } from '../errors.ts';
import { rangeOf, textOf } from '../values.ts';
import { DEFINITION, ENTRIES, MIGRATIONS, POSITION, RECORDS, type Span, spanOf } from './layout.ts';

/** Recognizes the keys of collections in any namespace. Whatever does not maintain entries must take a partition as a whole. */

const PARTITION = /collection\/(?:all|\{([^}]+)\})\/([\w.-]{1,64})\//g;
const CATALOG = /collection\/catalog\/[\w.-]{1,64}$/;
const CATALOG_START = /collection\/catalog(?:\/[\w.-]{0,64})?$/;

/** The keys that a partition can have, in their order. */
const PARTS: readonly Span[] = [DEFINITION, ENTRIES, MIGRATIONS, POSITION, RECORDS].map((part) =>
  part.endsWith('/') ? spanOf(part) : { from: part, to: `${part}\0` },
);

/** The partition to which a key belongs. */
export interface PartitionName {
  readonly namespace: Uint8Array;
  /** Includes the namespace. */
  readonly prefix: Uint8Array;
  readonly collection: string;
  /** Undefined if the collection has no partitions. */
  readonly tag: string | undefined;
}

/** Returns the partitions whose prefix a key or a bound starts with. */
export function partitionsAround(key: Uint8Array): PartitionName[] {
  const text = binaryText(key);
  if (!text.includes('collection/')) return [];
  return [...text.matchAll(PARTITION)].map(({ 0: whole, 1: tag, 2: collection, index }) => ({
    namespace: key.slice(0, index),
    prefix: key.slice(0, index + whole.length),
    collection: collection as string,
    tag,
  }));
}

export function partitionOfKey(key: Uint8Array): PartitionName | undefined {
  return partitionsAround(key).find(({ prefix }) => {
    const rest = binaryText(key.subarray(prefix.length));
    return PARTS.some(({ from, to }) => from <= rest && rest < to);
  });
}

/** Says what a copy must do with a key of a partition. */
export function partOfKey({ prefix }: PartitionName, key: Uint8Array): 'definition' | 'position' | 'data' {
  const rest = binaryText(key.subarray(prefix.length));
  return rest === DEFINITION || rest === POSITION ? rest : 'data';
}

export function isPositionKey(key: Uint8Array): boolean {
  const name = partitionOfKey(key);
  return name !== undefined && partOfKey(name, key) === 'position';
}

export function isCatalog(key: Uint8Array, value: Uint8Array): boolean {
  return CATALOG.test(binaryText(key)) && textOf(value).startsWith('{"layout":');
}

export function isCollectionKey(key: Uint8Array): boolean {
  return partitionOfKey(key) !== undefined || CATALOG.test(binaryText(key));
}

/** Says whether a range has none, some or all of the keys that a partition can have. */
export function shareOf(range: KeyRange, { prefix }: PartitionName): 'none' | 'some' | 'all' {
  const [start, from, to] = [binaryText(prefix), binaryText(range.from), range.to && binaryText(range.to)];
  if (PARTS.every((part) => from <= start + part.from && (to === undefined || start + part.to <= to)))
    return 'all';
  return PARTS.some((part) => from < start + part.to && (to === undefined || start + part.from < to))
    ? 'some'
    : 'none';
}

/** Throws if a range has only a part of a partition, or starts among the catalogs. */
export function checkWholePartitions(range: KeyRange): void {
  if (CATALOG_START.test(binaryText(range.from)))
    throw new InvalidArgumentError(
      'nothing was changed, because the range has catalogs without all partitions of their collections: the prefix "collection/" has every collection, and flotilla collection drop deletes one',
    );
  const cut = [range.from, range.to]
    .flatMap((bound) => (bound === undefined ? [] : partitionsAround(bound)))
    .find((partition) => shareOf(range, partition) === 'some');
  if (cut === undefined) return;
  throw new InvalidArgumentError(
    `nothing was changed, because the range has only a part of ${quote(textOf(cut.prefix))}, whose records and index entries belong together: give that whole prefix, or use the calls of the collection ${quote(cut.collection)}`,
  );
}

export function checkWholePrefix(prefix: Uint8Array): void {
  checkWholePartitions(rangeOf({ prefix }));
}
