import { compareBytes, prefixEnd, Reader, startsWithBytes } from '@flotilla/base';
import { readShardNames, type ShardNames } from '@flotilla/kv';
import { holderOf, isStub, localRecord, type Uploads } from '../tiering/stubs.ts';
import { DigestPair } from './digest-pair.ts';
import {
  copyHead,
  copyOf,
  isHostRecord,
  KIND_AT,
  PREFIX_BYTES,
  recordedShardOf,
  replicaOf,
  shardOf,
} from './state-keys.ts';

/**
 * Digests of the applied state of every replica generation in one state store. A digest is a sum of item
 * hashes, so it is order-independent and can be updated incrementally.
 *
 * In a data group, each shard copy has its own sum. Replicas delete unreferenced copies independently, so
 * only copies that a shard record references are compared.
 *
 * Replicas must agree on which values are cold. Two copies of a shard at one revision need not, so the content of a copy
 * counts each stub as the record that it stands for.
 */

export interface ShardContent {
  readonly shard: number;
  readonly names: ShardNames;
  readonly sum: DigestPair;
}

/** All copies of one shard in one replica, by the index of the entry that began each. */
class ShardCopies {
  readonly sums: Map<number, DigestPair> = new Map();
  /** What each sum gains if its stubs are replaced by their records. */
  readonly coldSums: Map<number, DigestPair> = new Map();
  names: ShardNames | undefined;
  /** The most recently computed sum of the referenced copies. */
  counted: DigestPair = new DigestPair();
}

export class Generation {
  readonly prefix: Uint8Array;
  readonly gid: number;
  readonly incarnation: number;
  readonly generation: number;
  /** From the host's record; undefined before it was written. */
  appliedIndex: number | undefined;
  /** True if the host quarantined the replica, whose state may contain a partially applied entry. */
  isBroken = false;
  /** Changed since it was last compared. */
  isDirty = true;
  /** The overall digest, excluding shard changes since it was last computed. */
  readonly #total: DigestPair = new DigestPair();
  readonly #shards = new Map<number, ShardCopies>();
  readonly #dirtyShards = new Set<number>();
  readonly #uncounted = new Set<number>();

  constructor(prefix: Uint8Array, gid: number, incarnation: number, generation: number) {
    this.prefix = prefix;
    this.gid = gid;
    this.incarnation = incarnation;
    this.generation = generation;
  }

  change(
    key: Uint8Array,
    old: Uint8Array | undefined,
    value: Uint8Array | undefined,
    uploads: Uploads,
  ): void {
    this.isDirty = true;
    if (isHostRecord(key)) {
      // The quarantine marker is a separate host record.
      if (key.length > PREFIX_BYTES + 1) this.isBroken = value !== undefined;
      else if (value !== undefined) this.appliedIndex = appliedIndexOf(value);
      return;
    }
    const shard = shardOf(this.gid, key);
    if (shard !== undefined) {
      const copies = this.#copies(shard);
      this.#changed(shard);
      if (old !== undefined) addItem(copies, key, old, -1, uploads);
      if (value !== undefined) addItem(copies, key, value, 1, uploads);
      return;
    }
    if (old !== undefined) this.#total.add(key, PREFIX_BYTES, old, -1);
    if (value !== undefined) this.#total.add(key, PREFIX_BYTES, value, 1);
    const recorded = this.gid === 0 ? undefined : recordedShardOf(key);
    if (recorded === undefined) return;
    this.#copies(recorded).names = value === undefined ? undefined : readShardNames(value);
    this.#changed(recorded);
  }

  /** Forgets the released copies in [from, to). */
  drop(from: Uint8Array, to: Uint8Array): void {
    for (const [shard, copies] of this.#shards) {
      for (const copy of copies.sums.keys()) {
        const head = copyHead(this.prefix, shard, copy);
        if (compareBytes(from, head) > 0 || compareBytes(head, to) >= 0) continue;
        copies.sums.delete(copy);
        copies.coldSums.delete(copy);
        this.#uncounted.add(shard);
      }
    }
  }

  /** Returns the digest of all referenced state. */
  digest(): DigestPair {
    for (const shard of this.#uncounted) {
      const copies = this.#copies(shard);
      this.#total.addSum(copies.counted, -1);
      copies.counted = countOf(shard, copies);
      this.#total.addSum(copies.counted, 1);
    }
    this.#uncounted.clear();
    return this.#total.copy();
  }

  /** Returns the complete (serving or immutable) copies that changed since the last call. */
  takeContents(): readonly ShardContent[] {
    const contents: ShardContent[] = [];
    for (const shard of this.#dirtyShards) {
      const { names, sums, coldSums } = this.#copies(shard);
      if (names?.content === undefined) continue;
      let sum = sums.get(names.content) ?? new DigestPair();
      const coldSum = coldSums.get(names.content);
      if (coldSum !== undefined) {
        sum = sum.copy();
        sum.addSum(coldSum, 1);
      }
      contents.push({ shard, names, sum });
    }
    this.#dirtyShards.clear();
    return contents;
  }

  #changed(shard: number): void {
    this.#dirtyShards.add(shard);
    this.#uncounted.add(shard);
  }

  #copies(shard: number): ShardCopies {
    let copies = this.#shards.get(shard);
    if (copies === undefined) {
      copies = new ShardCopies();
      this.#shards.set(shard, copies);
    }
    return copies;
  }
}

export class StateDigests {
  readonly #generations: Generation[] = [];
  readonly #uploads: Uploads;
  #last: Generation | undefined;

  constructor(uploads: Uploads = new Map()) {
    this.#uploads = uploads;
  }

  /** The item under `key` changes from `old` to `value`; undefined for absent. */
  change(key: Uint8Array, old: Uint8Array | undefined, value: Uint8Array | undefined): void {
    this.#of(key)?.change(key, old, value, this.#uploads);
  }

  /** Forgets the replica generations and shard copies in [from, to). */
  drop(from: Uint8Array, to: Uint8Array): void {
    for (const generation of [...this.#generations]) {
      const end = prefixEnd(generation.prefix);
      const isOutside =
        end !== undefined && (compareBytes(end, from) <= 0 || compareBytes(to, generation.prefix) <= 0);
      if (isOutside) continue;
      const isInside =
        compareBytes(from, generation.prefix) <= 0 && end !== undefined && compareBytes(end, to) <= 0;
      if (isInside) this.#forget(generation);
      else generation.drop(from, to);
    }
  }

  /** Generations that changed since the last call. */
  takeDirty(): readonly Generation[] {
    const dirty = this.#generations.filter((generation) => generation.isDirty);
    for (const generation of dirty) generation.isDirty = false;
    return dirty;
  }

  find(gid: number, incarnation: number, generation: number): Generation | undefined {
    return this.#generations.find(
      (each) => each.gid === gid && each.incarnation === incarnation && each.generation === generation,
    );
  }

  #of(key: Uint8Array): Generation | undefined {
    if (this.#last !== undefined && startsWithBytes(key, this.#last.prefix)) return this.#last;
    const replica = replicaOf(key);
    if (replica === undefined) return undefined;
    const { generation } = replica;
    const { gid, incarnation } = replica.group;
    let found = this.find(gid, incarnation, generation);
    if (found === undefined) {
      found = new Generation(key.slice(0, PREFIX_BYTES), gid, incarnation, generation);
      this.#generations.push(found);
    }
    this.#last = found;
    return found;
  }

  #forget(generation: Generation): void {
    this.#generations.splice(this.#generations.indexOf(generation), 1);
    if (this.#last === generation) this.#last = undefined;
  }
}

/** The host's record begins with its format and the applied index. */
function appliedIndexOf(record: Uint8Array): number {
  const from = new Reader(record);
  from.skip(1);
  return from.u53();
}

function countOf(shard: number, { names, sums }: ShardCopies): DigestPair {
  const total = new DigestPair();
  // An emptied copy must hash the same as one that never held data.
  for (const copy of names?.copies ?? []) total.mix(sums.get(copy) ?? new DigestPair(), shard, copy);
  return total;
}

function addItem(
  copies: ShardCopies,
  key: Uint8Array,
  stored: Uint8Array,
  sign: 1 | -1,
  uploads: Uploads,
): void {
  sumOf(copies.sums, copyOf(key)).add(key, KIND_AT, stored, sign);
  if (uploads.size === 0 || !isStub(stored) || holderOf(key) !== 'record') return;
  const sum = sumOf(copies.coldSums, copyOf(key));
  sum.add(key, KIND_AT, stored, sign > 0 ? -1 : 1);
  sum.add(key, KIND_AT, localRecord(stored, uploads), sign);
}

function sumOf(sums: Map<number, DigestPair>, copy: number): DigestPair {
  let sum = sums.get(copy);
  if (sum === undefined) {
    sum = new DigestPair();
    sums.set(copy, sum);
  }
  return sum;
}
