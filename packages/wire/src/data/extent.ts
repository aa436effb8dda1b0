// The sets of keys that shards hold, and the rules that divide them (docs/internals/sharding.md).
import { compareBytes, EMPTY_BYTES, hexDecode } from '@flotilla/base';
import type { ControlValue, Hasher } from '@flotilla/ports';
import { fields, invalidField } from '../control-fields.ts';
import { bytes16, checked, converted, type Layout, optional, struct, u16 } from '../layout.ts';
import { limits } from '../limits.ts';
import { hashTag, hashTagEnd } from './placement.ts';

/** The keys from `from` up to but excluding `to`, which is undefined if there is no upper bound. */
export interface KeySpan {
  readonly from: Uint8Array;
  readonly to: Uint8Array | undefined;
}

/** The keys of a span whose hash is `residue` modulo `modulus`. */
export interface Extent extends KeySpan {
  readonly modulus: number;
  readonly residue: number;
}

/** The keys that a split gives to the new shard: those from a key, in hexadecimal, or those with the next bit of the hash set. */
export type SplitRule = { readonly kind: 'key'; readonly key: string } | { readonly kind: 'hash' };

/** The rule of a split, and the number of its new shard. A doubling needs none, because both can be computed. */
export interface Division {
  readonly rule: SplitRule;
  readonly upper: number;
}

export const BOUNDARY_BYTES_MAX = 256;
export const SPLIT_BYTES_DEFAULT: number = 64 * 2 ** 20;
export const ALL_KEYS: KeySpan = { from: EMPTY_BYTES, to: undefined };
export const HASH_RULE: SplitRule = { kind: 'hash' };

export function keyRule(key: Uint8Array): SplitRule {
  return { kind: 'key', key: key.toHex() };
}

/** The first key of the new shard; undefined for the hash rule. */
export function boundaryOf(rule: SplitRule): Uint8Array | undefined {
  return rule.kind === 'key' ? Uint8Array.fromHex(rule.key) : undefined;
}

export const splitRule: Layout<SplitRule> = converted(
  optional(bytes16(BOUNDARY_BYTES_MAX)),
  (key) => (key === undefined ? HASH_RULE : keyRule(key)),
  boundaryOf,
);

/** Reads the rule of an admin request or a controller command. */
export function readSplitRule(value: ControlValue, where: string): SplitRule {
  const { kind, key } = fields(value, where);
  if (kind === 'hash') return HASH_RULE;
  const isKey = kind === 'key' && typeof key === 'string' && key.length <= 2 * BOUNDARY_BYTES_MAX;
  const boundary = isKey ? hexDecode(key) : undefined;
  if (boundary !== undefined) return keyRule(boundary);
  throw invalidField(where, `the hash rule, or a key of at most ${BOUNDARY_BYTES_MAX} bytes in hexadecimal`);
}

export function sameRule(left: SplitRule, right: SplitRule): boolean {
  return left.kind === 'key' && right.kind === 'key' ? left.key === right.key : left.kind === right.kind;
}

export const division: Layout<Division> = struct({
  rule: splitRule,
  upper: checked(u16, (upper) => upper >= limits.shardCountMax && `a split into shard ${upper}`),
});

/** The extent of one of `count` shards in the hash layout. */
export function hashedExtent(shard: number, count: number): Extent {
  return { from: EMPTY_BYTES, to: undefined, modulus: count, residue: shard };
}

function isBefore(key: Uint8Array, bound: Uint8Array | undefined): boolean {
  return bound === undefined || compareBytes(key, bound) < 0;
}

export function holdsKey({ from, to, modulus, residue }: Extent, key: Uint8Array, hasher: Hasher): boolean {
  if (isBefore(key, from) || !isBefore(key, to)) return false;
  return modulus === 1 || hasher.hash(hashTag(key)) % modulus === residue;
}

/** Whether a prefix contains a complete hash tag. One shard then holds all its keys. */
export function hasHashTag(prefix: Uint8Array): boolean {
  return hashTag(prefix).length < prefix.length;
}

export function isEmptySpan({ from, to }: KeySpan): boolean {
  return !isBefore(from, to);
}

export function spansOverlap(left: KeySpan, right: KeySpan): boolean {
  const start = isBefore(left.from, right.from) ? right.from : left.from;
  return isBefore(start, left.to) && isBefore(start, right.to);
}

export function spanContains(outer: KeySpan, { from, to }: KeySpan): boolean {
  return !isBefore(from, outer.from) && (outer.to === undefined || !isBefore(outer.to, to));
}

/** The extent that the old number keeps, and that of the new one. */
export function halvesOf(extent: Extent, rule: SplitRule): [Extent, Extent] {
  const key = boundaryOf(rule);
  if (key !== undefined)
    return [
      { ...extent, to: key },
      { ...extent, from: key },
    ];
  const lower = { ...extent, modulus: 2 * extent.modulus };
  return [lower, { ...lower, residue: extent.residue + extent.modulus }];
}

/** The greatest valid boundary that is not after `key`. Keys that are equal through the end of a hash tag share a shard. */
export function boundaryAtOrBefore(key: Uint8Array): Uint8Array {
  return key.subarray(0, Math.min(hashTagEnd(key), BOUNDARY_BYTES_MAX));
}

/** The shortest valid boundary that separates two ascending keys, if there is one. */
export function boundaryBetween(before: Uint8Array, after: Uint8Array): Uint8Array | undefined {
  let shared = 0;
  while (shared < before.length && before[shared] === after[shared]) shared++;
  const boundary = boundaryAtOrBefore(after.subarray(0, shared + 1));
  return isBefore(before, boundary) ? boundary : undefined;
}

/** The greatest depth that fits in a request. The split that reaches it must give all keys to the new shard. */
export const DEPTH_MAX = 15;

/** The rule with which a shard must split next if `wanted` is requested. If they differ, `wanted` applies to the new shard. */
export function nextRule(extent: Extent, depth: number, wanted: SplitRule): SplitRule {
  return depth === DEPTH_MAX - 1 ? keyRule(extent.from) : wanted;
}

/** Returns why a shard cannot split by a rule, or undefined if it can. The text contains no key. */
export function splitObstacle(extent: Extent, depth: number, rule: SplitRule): string | undefined {
  if (isEmptySpan(extent)) return 'its range is empty';
  const key = boundaryOf(rule);
  const isAtStart = key !== undefined && compareBytes(key, extent.from) === 0;
  if (depth === DEPTH_MAX - 1) return isAtStart ? undefined : 'its last split must be at its first key';
  if (key === undefined)
    return extent.modulus < limits.shardCountMax ? undefined : 'its range is hashed into the most shards';
  if (isAtStart) return 'its range already starts at the key';
  if (isBefore(key, extent.from) || !isBefore(key, extent.to)) return 'the key is outside its range';
  if (extent.modulus > 1) return 'its range is hashed';
  if (key.length > BOUNDARY_BYTES_MAX) return `the key is longer than ${BOUNDARY_BYTES_MAX} bytes`;
  return boundaryAtOrBefore(key).length < key.length ? 'the key continues after a hash tag' : undefined;
}

/** The cause of the config in which an operator cancels a split. A waiting client looks for it, so the text must not change. */
export function cancellationCause(shard: number): string {
  return `cancel the split of shard ${shard}`;
}

/** Identifies the spread range that a shard is part of, if any. Its shards share its load, so they belong in different groups. */
export function spreadOf({ from, modulus }: Extent): string | undefined {
  return modulus > 1 ? `from ${from.toHex()}` : undefined;
}
