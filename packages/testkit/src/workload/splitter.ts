import { must, type Prng, prefixEnd, utf8Decode, utf8Encode, Xxh64 } from '@flotilla/base';
import type { ClusterConfig } from '@flotilla/wire';
import {
  boundaryAtOrBefore,
  boundaryOf,
  HASH_RULE,
  keyRule,
  type SplitRule,
  splitObstacle,
} from '@flotilla/wire/internal/extent';
import { type ReadonlyShardMap, shardMapOf } from '@flotilla/wire/internal/shard-map';
import { pick } from '../pick.ts';
import { moveOf, pauseSome } from './admin-requests.ts';
import type { Decision, OperatorRequest } from './operator.ts';

/** More shards only make a run slower. */
const SHARDS_MAX = 48;
/** Most requests should be accepted, so moving shards and existing boundaries are usually avoided. */
const TRIES_MAX = 4;
const SPREAD_SHARDS = [2, 2, 4] as const;
/** Boundaries are text, so that the workloads can name a key of every range. */
const LAST_CHARACTER = 0x7f;

type SplitRequest = Extract<OperatorRequest, { method: 'splitShard' }>;

/** A change that takes several splits. It returns the next one, or undefined at its end. */
type Goal = (map: ReadonlyShardMap) => SplitRequest | undefined;

const hasher = new Xxh64();

/** The decisions of an operator who splits key ranges, spreads prefixes, and disturbs open splits. */
export class Splitter {
  readonly #keys: Set<string>;
  #goal: Goal | undefined;

  constructor(keys: readonly string[]) {
    this.#keys = new Set(keys);
  }

  /** Adds a key near which shards may be split. */
  written(key: string): void {
    this.#keys.add(key);
  }

  readonly decide: Decision = (situation) => {
    const { random, config } = situation;
    if (config.extensions?.split !== undefined && random.chance(0.9)) return undefined;
    if (config.shards.length >= SHARDS_MAX) return undefined;
    for (let tries = 1; ; tries++) {
      const request = this.next(config, random);
      const isMoving = request !== undefined && config.shards[request.params.shard]?.intent !== undefined;
      if (tries === TRIES_MAX || (request !== undefined && !isMoving)) return request;
      this.#goal = undefined;
    }
  };

  /** Makes the next splits those of one shard, up to the greatest depth. Returns the number of that shard. */
  startChain(config: ClusterConfig, random: Prng): number {
    const { shard } = shardMapOf(config).locate(utf8Encode(pick(random, [...this.#keys])), hasher);
    this.#goal = chain(shard);
    return shard;
  }

  /** Chooses a split. A few are invalid, and must be refused. */
  next(config: ClusterConfig, random: Prng): SplitRequest | undefined {
    const map = shardMapOf(config);
    const pending = this.#goal?.(map);
    if (pending !== undefined) return pending;
    this.#goal = undefined;
    const text = pick(random, [...this.#keys]);
    const key = utf8Encode(text);
    const { shard } = map.locate(key, hasher);
    const dice = random.below(100);
    if (dice < 45) return splitAt(map, key);
    if (dice < 55) return splitAt(map, key.subarray(0, 1 + random.below(key.length)));
    // The key may continue after a hash tag, or lie in another shard.
    if (dice < 65) return splitOf(map, random.chance(0.8) ? shard : random.below(map.count), keyRule(key));
    if (dice < 70) return splitOf(map, shard, HASH_RULE);
    if (dice < 83) this.#goal = emptyRangeAfter(text);
    else this.#goal = spread(text.slice(0, text.lastIndexOf('/') + 1) || text, pick(random, SPREAD_SHARDS));
    return this.#goal?.(map);
  }
}

/** Cancels the open split, or moves its shard. Frequent decisions meet every stage, also the one after the switch. */
export const disturbSplit: Decision = (situation) => {
  const { random, config } = situation;
  const open = config.extensions?.split;
  // Most splits are left alone, so that slow ones finish too. The others are disturbed at once or after a while.
  if (open === undefined || open.id % 3 !== 0 || !random.chance(open.id % 2 === 0 ? 1 : 0.1))
    return undefined;
  const move = random.chance(0.4) ? moveOf(open.shard)(situation) : undefined;
  if (move !== undefined) return random.chance(0.5) ? { ...move, soonThen: pauseSome } : move;
  return { method: 'cancelSplit', params: { id: open.id }, words: `cancel of split ${open.id}` };
};

function splitOf(map: ReadonlyShardMap, shard: number, rule: SplitRule): SplitRequest {
  const key = boundaryOf(rule);
  return {
    method: 'splitShard',
    params: { shard, depth: map.depthOf(shard), rule },
    words: `split of shard ${shard} ${key === undefined ? 'by hash' : `at ${JSON.stringify(utf8Decode(key))}`}`,
  };
}

function validSplit(map: ReadonlyShardMap, shard: number, rule: SplitRule): SplitRequest | undefined {
  return splitObstacle(map.extent(shard), 0, rule) === undefined ? splitOf(map, shard, rule) : undefined;
}

function splitAt(map: ReadonlyShardMap, key: Uint8Array): SplitRequest | undefined {
  const boundary = boundaryAtOrBefore(key);
  return validSplit(map, map.locate(boundary, hasher).shard, keyRule(boundary));
}

/** No workload has a key with an exclamation mark. */
function emptyRangeAfter(key: string): Goal {
  return (map) => splitAt(map, utf8Encode(`${key}!`)) ?? splitAt(map, utf8Encode(`${key}!!`));
}

function spread(prefix: string, shards: number): Goal {
  const from = utf8Encode(prefix);
  const to = must(prefixEnd(from), 'a prefix of text has an end');
  return (map) => {
    const coarse = map
      .covering({ from, to })
      .slice(0, shards)
      .find(({ shard }) => map.extent(shard).modulus < shards);
    return splitAt(map, from) ?? splitAt(map, to) ?? (coarse && validSplit(map, coarse.shard, HASH_RULE));
  };
}

/** Splits a shard just before its end, so that it keeps its records, until it has the greatest depth. */
function chain(shard: number): Goal {
  return (map) => {
    const { to = Uint8Array.of(LAST_CHARACTER) } = map.extent(shard);
    const key = Uint8Array.of(...to.subarray(0, -1), (to.at(-1) ?? 1) - 1, LAST_CHARACTER);
    return validSplit(map, shard, keyRule(key));
  };
}
