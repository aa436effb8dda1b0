// The shard map: which shard holds which keys, now and before each split (docs/internals/sharding.md).

import { compareBytes, DecodeError, must, prefixEnd } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { type Layout, list, struct, u16 } from '../layout.ts';
import { limits } from '../limits.ts';
import {
  ALL_KEYS,
  type Division,
  type Extent,
  HASH_RULE,
  halvesOf,
  hasHashTag,
  hashedExtent,
  isEmptySpan,
  type KeySpan,
  type SplitRule,
  spansOverlap,
  splitObstacle,
  splitRule,
} from './extent.ts';
import { type ShardId, upperHalf } from './hash-layout.ts';
import { hashTag } from './placement.ts';

export * from './hash-layout.ts';

export type ShardLayout = 'hash' | 'range';

/** The split that created a shard in the range layout. */
export interface ShardOrigin {
  readonly parent: number;
  readonly rule: SplitRule;
}

export const shardOrigins: Layout<readonly ShardOrigin[]> = list(
  struct({ parent: u16, rule: splitRule }),
  limits.shardCountMax - 1,
  u16,
);

/** What configs and backups record of a map. */
export interface MapDescription {
  readonly shardCount: number;
  /** The number of doublings, in the hash layout. */
  readonly depth?: number | undefined;
  /** The origins of shards 1 and up. Present exactly in the range layout. */
  readonly origins?: readonly ShardOrigin[] | undefined;
}

export function layoutOf({ origins }: Pick<MapDescription, 'origins'>): ShardLayout {
  return origins === undefined ? 'hash' : 'range';
}

/** A shard at one depth. */
interface Node {
  readonly id: ShardId;
  readonly extent: Extent;
  readonly parent: Node | undefined;
  halves: readonly [Node, Node] | undefined;
}

/** The keys between two boundaries. Only their hash divides them among `roots` and the descendants of those. */
interface Section extends KeySpan {
  readonly roots: readonly Node[];
}

/** A map only grows. It may lack some numbers, because a client can learn the splits of different shards in any order. */
export class ShardMap {
  readonly layout: ShardLayout;
  /** The latest node of each number. */
  readonly #latest: (Node | undefined)[];
  /** Ascending. Ascending keys make the tree of splits a chain, so a lookup does not start at its root. */
  readonly #sections: Section[];
  #doublings = 0;
  #originCount = 0;

  /** Throws `DecodeError` if no sequence of splits leads to the description. */
  constructor(description: MapDescription) {
    const { shardCount, depth = 0, origins } = description;
    this.layout = layoutOf(description);
    const count = origins === undefined ? shardCount >> depth : 1;
    const roots = Array.from({ length: count }, (_, shard) => newNode(shard, 0, hashedExtent(shard, count)));
    this.#latest = [...roots];
    this.#sections = [{ ...ALL_KEYS, roots }];
    this.extend(description);
    if (this.count !== shardCount) throw new DecodeError(`a map of ${this.count} shards, not ${shardCount}`);
  }

  /** One more than the greatest shard number. */
  get count(): number {
    return this.#latest.length;
  }

  /** Adds the splits of another description of the same cluster. */
  extend({ shardCount, depth = 0, origins = [] }: MapDescription): void {
    for (; this.#doublings < depth; this.#doublings++) {
      const count = shardCount >> (depth - this.#doublings);
      for (let shard = 0; shard < count; shard++) this.split({ shard, depth: this.#doublings });
    }
    for (; this.#originCount < origins.length; this.#originCount++) {
      const { parent, rule } = origins[this.#originCount] as ShardOrigin;
      const upper = this.#originCount + 1;
      if (this.#latest[upper] === undefined)
        this.split({ shard: parent, depth: this.depthOf(parent) }, { rule, upper });
    }
  }

  /** Adds a finished split unless it is known, and returns its halves. Throws `DecodeError` if it does not fit the map. */
  split(id: ShardId, division?: Division): [ShardId, ShardId] {
    const node = this.#find(id);
    if (node === undefined || (division === undefined) !== (this.layout === 'hash'))
      throw new DecodeError(`a split of shard ${id.shard} at depth ${id.depth} does not fit the map`);
    node.halves ??= this.#divide(node, division);
    return [node.halves[0].id, node.halves[1].id];
  }

  #divide(node: Node, division: Division | undefined): [Node, Node] {
    const { shard, depth } = node.id;
    const { rule, upper } = division ?? { rule: HASH_RULE, upper: upperHalf(shard, node.extent.modulus) };
    const isFree = upper > shard && upper < limits.shardCountMax && this.#latest[upper] === undefined;
    const obstacle = isFree ? splitObstacle(node.extent, depth, rule) : `number ${upper} is not available`;
    if (obstacle !== undefined) throw new DecodeError(`shard ${shard} cannot have split: ${obstacle}`);
    const [kept, given] = halvesOf(node.extent, rule);
    const halves: [Node, Node] = [
      newNode(shard, depth + 1, kept, node),
      newNode(upper, division === undefined ? depth + 1 : 0, given, node),
    ];
    for (const half of halves) this.#latest[half.id.shard] = half;
    if (given.modulus === 1) {
      const sections = halves.map((half) => ({ from: half.extent.from, to: half.extent.to, roots: [half] }));
      this.#sections.splice(this.#sectionAt(kept.from), 1, ...sections.filter((each) => !isEmptySpan(each)));
    }
    return halves;
  }

  /** The shard that holds a key. */
  locate(key: Uint8Array, hasher: Hasher): ShardId {
    const { roots } = this.#sections[this.#sectionAt(key)] as Section;
    let node = roots[0] as Node;
    if (roots.length === 1 && node.halves === undefined) return node.id;
    const hash = hasher.hash(hashTag(key));
    for (node = roots[hash % roots.length] as Node; node.halves !== undefined;) {
      const { modulus, residue } = node.halves[1].extent;
      node = node.halves[hash % modulus === residue ? 1 : 0];
    }
    return node.id;
  }

  /** The shards that can hold keys of a span, in order of their first key and then of their number. */
  covering(span: KeySpan = ALL_KEYS): ShardId[] {
    const shards: ShardId[] = [];
    for (let at = this.#sectionAt(span.from); at < this.#sections.length; at++) {
      const section = this.#sections[at] as Section;
      if (!spansOverlap(section, span)) break;
      for (const { id, extent } of leavesOf(section.roots)) if (!isEmptySpan(extent)) shards.push(id);
    }
    return shards;
  }

  /**
   * The first `count` sections that overlap a span, or the last, as one span. No shard crosses its bounds. A single section
   * is the same object until it splits at a key.
   */
  leadingSections({ from, to }: KeySpan, count: number, reverse: boolean): KeySpan {
    const sections = this.#sections;
    let first = this.#sectionAt(from);
    let last = to === undefined ? sections.length - 1 : this.#sectionAt(to);
    if (last > first && isEmptySpan({ from: (sections[last] as Section).from, to })) last--;
    if (reverse) first = Math.max(first, last - count + 1);
    else last = Math.min(last, first + count - 1);
    const section = sections[first] as Section;
    return last === first ? section : { from: section.from, to: (sections[last] as Section).to };
  }

  /** Like `covering`. A prefix that contains a hash tag has one shard. */
  coveringPrefix(prefix: Uint8Array, hasher: Hasher): ShardId[] {
    if (hasHashTag(prefix)) return [this.locate(prefix, hasher)];
    return this.covering({ from: prefix, to: prefixEnd(prefix) });
  }

  /** Every shard in ascending order, including those whose extent is empty. They still hold decisions and journals. */
  all(): ShardId[] {
    return this.#latest.flatMap((node) => node?.id ?? []);
  }

  /** The latest depth of a number; 0 if it is unknown. */
  depthOf(shard: number): number {
    return this.#latest[shard]?.id.depth ?? 0;
  }

  /** Whether the map has the shard at this depth, now or before a split. */
  has(id: ShardId): boolean {
    return this.#find(id) !== undefined;
  }

  /** The keys of a known shard, by default at its latest depth. */
  extent(shard: number, depth: number = this.depthOf(shard)): Extent {
    return this.#known({ shard, depth }).extent;
  }

  /** The halves of a shard, if it is known to have split. The first keeps its number. */
  children(id: ShardId): [ShardId, ShardId] | undefined {
    const halves = this.#find(id)?.halves;
    return halves && [halves[0].id, halves[1].id];
  }

  /** The shards that a known shard has become, in ascending order. */
  descendants(id: ShardId): ShardId[] {
    return leavesOf([this.#known(id)]).map((node) => node.id);
  }

  /** The numbers that have held the keys of `shard` since there were `count` shards, in order of time, which is ascending. */
  lineage(shard: number, count: number): number[] {
    const holders = new Set<number>();
    for (let node = this.#latest[shard]; node !== undefined; node = node.parent) {
      holders.add(node.id.shard);
      if (node.id.shard < count) break;
    }
    return [...holders].reverse();
  }

  #find({ shard, depth }: ShardId): Node | undefined {
    let node = this.#latest[shard];
    while (node?.id.shard === shard && node.id.depth !== depth) node = node.parent;
    return node?.id.shard === shard ? node : undefined;
  }

  #known(id: ShardId): Node {
    return must(this.#find(id), 'a shard of the map');
  }

  #sectionAt(key: Uint8Array): number {
    let low = 0;
    for (let high = this.#sections.length - 1; low < high;) {
      const middle = (low + high + 1) >> 1;
      if (compareBytes((this.#sections[middle] as Section).from, key) <= 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

function newNode(shard: number, depth: number, extent: Extent, parent?: Node): Node {
  return { id: { shard, depth }, extent, parent, halves: undefined };
}

/** In ascending order of number. */
function leavesOf(roots: readonly Node[]): Node[] {
  const nodes = [...roots];
  for (const { halves } of nodes) if (halves !== undefined) nodes.push(...halves);
  return nodes
    .filter(({ halves }) => halves === undefined)
    .sort((left, right) => left.id.shard - right.id.shard);
}

/** The map of `shardCount` shards, with at least the splits since there were `earlierCount`. Backups record no depth. */
export function mapGrownFrom(
  earlierCount: number,
  { shardCount, origins }: MapDescription,
): ReadonlyShardMap {
  const depth = origins === undefined ? Math.round(Math.log2(shardCount / earlierCount)) : 0;
  return new ShardMap({ shardCount, depth, origins });
}

/** The shard that held the keys of `shard` when there were `count` shards. It needs only the origins since then. */
export function ancestorByOrigins(origins: MapDescription['origins'], shard: number, count: number): number {
  let ancestor = shard;
  while (ancestor >= count) ancestor = must(origins?.[ancestor - 1], 'the origin of a later shard').parent;
  return ancestor;
}

export type ReadonlyShardMap = Omit<ShardMap, 'split' | 'extend'>;

/** The parts of a config that determine its map. */
interface MappedConfig extends Omit<MapDescription, 'shardCount'> {
  readonly shards: readonly unknown[];
}

export function describeMap({ shards, depth, origins }: MappedConfig): MapDescription {
  return { shardCount: shards.length, depth, origins };
}

const maps = new WeakMap<object, ShardMap>();

/** The map of a config. It is cached, and has no split that the controller has not published. */
export function shardMapOf(config: MappedConfig): ReadonlyShardMap {
  const key = config.origins ?? config;
  const map = maps.get(key) ?? new ShardMap(describeMap(config));
  maps.set(key, map);
  return map;
}

/** The shard of a config that holds the keys of `shard`. They differ between a split and its publication. */
export function publishedShard(
  { shards, extensions }: MappedConfig & { readonly extensions?: { readonly split?: ShardId | undefined } },
  shard: number,
): number {
  return extensions?.split !== undefined && shard === shards.length
    ? extensions.split.shard
    : shard % shards.length;
}
