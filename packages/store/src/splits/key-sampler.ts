import { DecodeError, EMPTY_BYTES, Reader } from '@flotilla/base';
import type { Timers } from '@flotilla/ports';
import {
  decodeTransactionCommand,
  emptyCommand,
  emptyRead,
  hashTag,
  isKeyRead,
  type KeySample,
  limits,
  Op,
  partsOf,
  readBatchHead,
  readCommand,
  readEntryHead,
  readRead,
  shardOfField,
} from '@flotilla/wire';
import { hasHashTag } from '@flotilla/wire/internal/extent';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { failure, success } from '../admin/replies.ts';
import type { FeatureContext } from '../node/context.ts';

const SAMPLE_MS = 1_000;
/** The sample is spread over slices of time, so that one large batch cannot fill it. */
const SLICES = 20;
const KEYS_PER_SLICE = 50;

interface Sampling {
  readonly shard: number;
  /** The shard has all keys of its range. */
  readonly isOrdered: boolean;
  readonly keys: Uint8Array[];
  keysMax: number;
}

/** Samples the requested keys of one shard at a time. It decodes requests only while a sample is being taken. */
export class KeySampler {
  readonly #timers: Timers;
  readonly #config: FeatureContext['config'];
  #sampling: Sampling | undefined;

  constructor({ admin, timers, config }: FeatureContext) {
    this.#config = config;
    this.#timers = timers;
    admin.serveAtOwner('sampleKeys', ({ params, reply }) => {
      if (!this.start(params.shard, (keys) => reply(success(summaryOf(keys)))))
        reply(failure('overloaded', 'the store is taking another sample: try again', 'backoff'));
    });
  }

  /** Returns false if another sample is being taken. */
  start(shard: number, done: (keys: readonly Uint8Array[]) => void): boolean {
    if (this.#sampling !== undefined) return false;
    const map = shardMapOf(this.#config());
    const isOrdered = shard < map.count && map.extent(shard).modulus === 1;
    const sampling: Sampling = { shard, isOrdered, keys: [], keysMax: 0 };
    this.#sampling = sampling;
    const beginSlice = (slice: number): void => {
      sampling.keysMax = sampling.keys.length + KEYS_PER_SLICE;
      if (slice < SLICES) {
        this.#timers.set(SAMPLE_MS / SLICES, () => beginSlice(slice + 1));
        return;
      }
      this.#sampling = undefined;
      done(sampling.keys);
    };
    beginSlice(0);
    return true;
  }

  onWrites(entry: Uint8Array): void {
    if (this.#sampling !== undefined) take(this.#sampling, writtenKeys(entry));
  }

  /** Samples the keys of the reads that start at `at`. */
  onReads(body: Uint8Array, at: number): void {
    if (this.#sampling !== undefined) take(this.#sampling, readKeys(new Reader(body, at), this.#sampling));
  }
}

/** One use of a key. `shard` may include the depth. */
type Access = { readonly shard: number; readonly key: Uint8Array };

function take({ shard, keys, keysMax }: Sampling, accesses: Iterable<Access>): void {
  try {
    for (const access of accesses) {
      if (keys.length >= keysMax) return;
      if (shardOfField(access.shard) === shard && access.key.length <= limits.keyBytes)
        keys.push(Uint8Array.from(access.key));
    }
  } catch (error) {
    // The request's own handler reports a malformed batch.
    if (!(error instanceof DecodeError)) throw error;
  }
}

export function* writtenKeys(entry: Uint8Array): Generator<Access> {
  const from = new Reader(entry, readEntryHead(entry).bodyAt);
  const command = emptyCommand();
  readBatchHead(from);
  while (from.remaining > 0) {
    readCommand(from, command);
    if (command.op === Op.prepare || command.op === Op.commit) {
      for (const { shard, writes } of partsOf(decodeTransactionCommand(command.op, command.value)))
        for (const { key } of writes) yield { shard, key };
    } else if (command.op !== Op.deleteRange && command.key.length > 0) yield command;
  }
}

function* readKeys(from: Reader, { isOrdered }: Sampling): Generator<Access> {
  const read = emptyRead();
  while (from.remaining > 0) {
    readRead(from, read);
    // A scan of hashed keys goes to all their shards, unless it is within a hash tag.
    if (isKeyRead(read.kind) || hasHashTag(read.key)) yield read;
    else if (isOrdered) yield read.reverse && read.hasEnd ? { shard: read.shard, key: read.to } : read;
  }
}

function summaryOf(keys: readonly Uint8Array[]): KeySample {
  const [key, keyCount] = mostFrequent(keys);
  const [tag, tagCount] = mostFrequent(keys.map(hashTag));
  return { size: keys.length, key, keyCount, tag, tagCount };
}

function mostFrequent(names: readonly Uint8Array[]): readonly [Uint8Array, number] {
  const groups = [...Map.groupBy(names, (name) => name.toHex()).values()];
  const [most = []] = groups.sort((left, right) => right.length - left.length);
  return [most[0] ?? EMPTY_BYTES, most.length];
}
