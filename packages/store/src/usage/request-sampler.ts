import { compareBytes, DecodeError, EMPTY_BYTES, prefixEnd, Reader } from '@flotilla/base';
import type { Random } from '@flotilla/ports';
import { emptyRead, hashTag, hashTagEnd, isKeyRead, type Read, readRead } from '@flotilla/wire';
import { hasHashTag } from '@flotilla/wire/internal/extent';
import type { StoreContext } from '../node/context.ts';
import { writtenKeys } from '../splits/key-sampler.ts';

export const SAMPLE_MS = 1_000;
/** How long a sample waits to be collected. */
const KEPT_MS = 5_000;
const KEYS_PER_BATCH = 8;
/** The probability that a batch is chosen halves whenever this much work has been done. A kept key is one unit. */
const HALVING_WORK = 512;
const DECODED_KEY_WORK = 1 / 16;

/** A key that stands for `weight` requests. */
export interface SampledKey {
  readonly key: Uint8Array;
  /** Empty if the request is not confined to one tag. */
  readonly tag: Uint8Array;
  readonly isWrite: boolean;
  readonly weight: number;
  readonly batch: SampledBatch;
}

interface Sample {
  readonly keys: SampledKey[];
  readonly random: Random;
  readonly now: () => number;
  work: number;
}

/** Samples a store's requests with their latency, for a second and only on demand. */
export class RequestSampler {
  readonly #context: StoreContext;
  readonly #random: Random;
  #open: Sample | undefined;
  #latest: Sample | undefined;

  constructor(context: StoreContext) {
    this.#context = context;
    this.#random = context.ports.random.fork('request samples');
  }

  /** The keys of the last complete sample, if it is recent. */
  get latest(): readonly SampledKey[] | undefined {
    return this.#latest?.keys;
  }

  /** Begins a sample, unless one is open. Either way, one is complete within `SAMPLE_MS`. */
  begin(): void {
    if (this.#open !== undefined) return;
    const { timers, now } = this.#context;
    const sample: Sample = { keys: [], random: this.#random, now, work: 0 };
    this.#open = sample;
    timers.set(SAMPLE_MS, () => {
      this.#open = undefined;
      this.#latest = sample;
      timers.set(KEPT_MS, () => {
        if (this.#latest === sample) this.#latest = undefined;
      });
    });
  }

  /** Called when a batch arrives. Returns undefined unless it is to be sampled. */
  choose(): SampledBatch | undefined {
    const sample = this.#open;
    if (sample === undefined) return undefined;
    const oneIn = 2 ** Math.min(32, Math.floor(sample.work / HALVING_WORK));
    return sample.random.below(oneIn) === 0 ? new SampledBatch(sample, oneIn) : undefined;
  }
}

/** A batch that stands for `weight` batches. */
export class SampledBatch {
  readonly #sample: Sample;
  readonly #weight: number;
  readonly #arrivedAtMs: number;
  #answeredAtMs: number | undefined;

  constructor(sample: Sample, weight: number) {
    this.#sample = sample;
    this.#weight = weight;
    this.#arrivedAtMs = sample.now();
  }

  /** A batch without a reply counts with the time that it has waited so far. */
  get latencyMs(): number {
    return (this.#answeredAtMs ?? this.#sample.now()) - this.#arrivedAtMs;
  }

  /** Called for each validated part of the batch that is proposed. */
  onWrites(entry: Uint8Array): void {
    this.#answeredAtMs = undefined;
    this.#keep(writtenKeys(entry), true);
  }

  /** The reads start at `at`. */
  onReads(body: Uint8Array, at: number): void {
    this.#keep(readKeys(new Reader(body, at)), false);
  }

  answered(): void {
    this.#answeredAtMs = this.#sample.now();
  }

  #keep(accesses: Iterable<Access>, isWrite: boolean): void {
    const sample = this.#sample;
    const all: Access[] = [];
    try {
      for (const { key, spansTags = false } of accesses) all.push({ key, spansTags });
    } catch (error) {
      // The request's own handler reports a malformed batch.
      if (!(error instanceof DecodeError)) throw error;
    }
    const kept = Math.min(all.length, KEYS_PER_BATCH);
    const weight = (this.#weight * all.length) / kept;
    for (let count = 0; count < kept; count++) {
      // Keys at equal distances would miss a tag that recurs with their period.
      const [chosen] = all.splice(sample.random.below(all.length), 1) as [Access];
      const key = Uint8Array.from(chosen.key);
      const tag = chosen.spansTags || !hasHashTag(key) ? EMPTY_BYTES : hashTag(key);
      sample.keys.push({ key, tag, isWrite, weight, batch: this });
    }
    sample.work += kept + all.length * DECODED_KEY_WORK;
  }
}

type Access = { readonly key: Uint8Array; readonly spansTags?: boolean };

function* readKeys(from: Reader): Generator<Access> {
  const read = emptyRead();
  while (from.remaining > 0) {
    readRead(from, read);
    yield { key: read.key, spansTags: !isKeyRead(read.kind) && !endsWithinTag(read) };
  }
}

/** A page of a long scan starts at the last key of the page before it, whose tag is accidental. */
function endsWithinTag({ key, hasEnd, to }: Read): boolean {
  const end = prefixEnd(key.subarray(0, hashTagEnd(key)));
  return hasEnd && end !== undefined && compareBytes(to, end) <= 0;
}
