import { utf8Encode } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { encodeFilter, limits, type WatchFilter, type WatchPosition } from '@flotilla/wire';
import { DEPTH_MAX } from '@flotilla/wire/internal/extent';

/**
 * A cursor is text that needs no quoting in a shell or a URL. Numbers are in base 36.
 *
 *   w1.<cluster ID in hex>.<filter in hex>.<shard>_<depth>_<revision>-….<checksum>
 *
 * Without the checksum, a truncated or mistyped revision would skip or repeat events unnoticed.
 */
const CURSOR = /^(w1\.([0-9a-f]*)\.([0-9a-f]+)\.([0-9a-z_-]+))\.([0-9a-z]+)$/;
const RADIX = 36;
/** The value of each ASCII character, or NaN. */
const DIGITS = Array.from({ length: 128 }, (_, code) => Number.parseInt(String.fromCharCode(code), RADIX));
/** Minimum number of changes between two copies of all positions. */
const SEGMENT_CHANGES_MIN = 64;

/** What a cursor belongs to. */
export interface CursorScope {
  readonly hasher: Hasher;
  readonly clusterId: string;
  readonly filter: WatchFilter;
}

export type CursorFault = 'malformed' | 'other-filter' | 'other-cluster';

function checksumOf(text: string, hasher: Hasher): string {
  return hasher.hash(utf8Encode(text)).toString(RADIX);
}

export function encodeCursor(
  { hasher, clusterId, filter }: CursorScope,
  positions: Iterable<WatchPosition>,
): string {
  const parts = [...positions].map(
    ({ shard, depth, revision }) =>
      `${shard.toString(RADIX)}_${depth.toString(RADIX)}_${revision.toString(RADIX)}`,
  );
  const text = `w1.${utf8Encode(clusterId).toHex()}.${encodeFilter(filter).toHex()}.${parts.join('-')}`;
  return `${text}.${checksumOf(text, hasher)}`;
}

/** A missing or invalid number becomes NaN. It creates no strings, because a gateway decodes thousands of cursors at once. */
function parsePositions(text: string): WatchPosition[] {
  let at = 0;
  const numberBefore = (separator: string): number => {
    let number = at >= text.length || text[at] === separator ? Number.NaN : 0;
    for (; at < text.length && text[at] !== separator; at++)
      number = number * RADIX + (DIGITS[text.charCodeAt(at)] as number);
    at++;
    return number;
  };
  const positions: WatchPosition[] = [];
  while (at <= text.length)
    positions.push({ shard: numberBefore('_'), depth: numberBefore('_'), revision: numberBefore('-') });
  return positions;
}

/** Returns the cursor's positions, or why it cannot be used. */
export function decodeCursor(scope: CursorScope, cursor: string): WatchPosition[] | CursorFault {
  const [, text = '', clusterId, filter, parts = '', checksum] = CURSOR.exec(cursor) ?? [];
  if (checksum !== checksumOf(text, scope.hasher)) return 'malformed';
  if (filter !== encodeFilter(scope.filter).toHex()) return 'other-filter';
  if (clusterId !== utf8Encode(scope.clusterId).toHex()) return 'other-cluster';
  const positions = parsePositions(parts);
  const isValid = ({ shard, depth, revision }: WatchPosition): boolean =>
    shard < limits.shardCountMax && depth <= DEPTH_MAX && Number.isSafeInteger(revision) && revision >= 0;
  return positions.every(isValid) ? positions : 'malformed';
}

/**
 * The positions of the events that a consumer has taken. Few cursors are ever read, so each is encoded on demand, from
 * a list of positions that only grows at its end. A cursor therefore does not change when later events are taken.
 */
export class CursorLog {
  readonly #scope: CursorScope;
  #segmentMax = 0;
  /** One position for every shard, followed by their changes in order. */
  #segment: WatchPosition[] = [];

  constructor(scope: CursorScope, positions: readonly WatchPosition[]) {
    this.#scope = scope;
    this.#restart([...positions]);
  }

  /** Replaces the position of a shard that has split with those of its halves. */
  fork(parent: WatchPosition, halves: readonly WatchPosition[]): void {
    this.#restart([...[...latest(this.#segment)].filter(({ shard }) => shard !== parent.shard), ...halves]);
  }

  #restart(positions: WatchPosition[]): void {
    this.#segment = positions;
    this.#segmentMax = positions.length + Math.max(positions.length, SEGMENT_CHANGES_MIN);
  }

  advance(position: WatchPosition): void {
    if (this.#segment.length === this.#segmentMax) this.#segment = [...latest(this.#segment)];
    this.#segment.push(position);
  }

  /** Returns a function that encodes the positions as they are now. */
  current(): () => string {
    const segment = this.#segment;
    const { length } = segment;
    return () => encodeCursor(this.#scope, latest(segment.slice(0, length)));
  }
}

function latest(positions: readonly WatchPosition[]): Iterable<WatchPosition> {
  const byShard = new Map<number, WatchPosition>();
  for (const position of positions) byShard.set(position.shard, position);
  return byShard.values();
}
