import { utf8Encode } from '@flotilla/base';
import { Op } from '@flotilla/wire';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { ClusterFixture } from './cluster.ts';
import { hasher } from './store.ts';

const SPLIT_BYTES = 16_384;
const VALUE = 'v'.repeat(500);
/** Sizes are checked every ten minutes. */
const SIZE_CHECK_SECONDS = 620;

/** A range cluster in which store N is the only replica of group N, and the figures by which its policy is judged. */
export class RangeLife {
  readonly cluster: ClusterFixture;
  #writtenBytes = 0;

  /** With `isSaturated`, the event loops never wait. */
  constructor({ groups = 3, isSaturated = false } = {}) {
    let cluster: ClusterFixture | undefined;
    cluster = ClusterFixture.start({
      layout: 'range',
      busyWork: 20,
      busyMs: () => (isSaturated ? (cluster?.time.monoMs() ?? 0) : 0),
    });
    cluster.join(...[1, 2, 3].slice(0, groups).map((gid) => [gid, `s${gid}`] as const));
    cluster.settled();
    cluster.policy({ splitBytes: SPLIT_BYTES });
    cluster.run(10_000);
    this.cluster = cluster;
  }

  get movedBytes(): number {
    return this.cluster.stores.reduce((sum, { node }) => sum + node.stats().moves.bytes, 0);
  }

  get movedPerWritten(): number {
    return this.movedBytes / this.#writtenBytes;
  }

  get sizes(): number[] {
    return this.sumByGroup((shard, gid) => this.cluster.shardOf(gid, shard)?.recordBytes ?? 0);
  }

  shardOf(key: string): number {
    return shardMapOf(this.cluster.config).locate(utf8Encode(key), hasher).shard;
  }

  sumByGroup(measure: (shard: number, gid: number) => number): number[] {
    const { groups, shards } = this.cluster.config;
    return groups.map(({ gid }) =>
      shards.reduce((sum, { owner }, shard) => sum + (owner === gid ? measure(shard, gid) : 0), 0),
    );
  }

  /** Puts the keys and deletes the others, and then lets the rest of `ms` pass. */
  step(ms: number, puts: readonly string[], deletes: readonly string[] = [], value = VALUE): void {
    const { cluster } = this;
    const endMs = cluster.time.monoMs() + ms;
    for (const key of deletes) cluster.write(Op.delete, key, '', {}, () => {});
    cluster.fill(puts.map((key) => [key, value]));
    this.#writtenBytes += puts.reduce((sum, key) => sum + key.length + value.length, 0);
    cluster.run(Math.max(0, endMs - cluster.time.monoMs()));
  }

  putWithTtl(key: string, ttl: number): void {
    this.cluster.put(key, VALUE, ttl);
    this.#writtenBytes += key.length + VALUE.length;
  }

  /** Waits for the next check of sizes and its moves. Returns the number of configs that a further check then creates. */
  settle(): number {
    this.cluster.run(1_000 * SIZE_CHECK_SECONDS);
    const { number } = this.cluster.config;
    this.cluster.run(1_000 * SIZE_CHECK_SECONDS);
    return this.cluster.config.number - number;
  }
}

/** The largest value as a multiple of the mean. */
export function imbalanceOf(values: readonly number[]): number {
  return (values.length * Math.max(...values)) / values.reduce((sum, value) => sum + value);
}
