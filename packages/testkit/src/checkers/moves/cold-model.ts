import { compareBytes, concatBytes } from '@flotilla/base';
import { type Command, Flag, Op } from '@flotilla/wire';

/** Returns a record's stub before the current entry, if it is cold. */
export type StubFinder = (
  shard: number,
  key: Uint8Array,
) => { readonly length: number; readonly version: number } | undefined;

interface KeyRange {
  readonly shard: number;
  readonly from: Uint8Array;
  /** Exclusive. Empty for no bound. */
  readonly to: Uint8Array;
}

/** Predicts which commands of an entry wait for the recall of a cold value. */
export class ColdModel {
  stubOf: StubFinder = () => undefined;
  /** The keys whose stubs earlier commands of the entry have removed. */
  readonly #removed: KeyRange[] = [];

  beginEntry(): void {
    this.#removed.length = 0;
  }

  blocks(shard: number, { op, flags, key, expected }: Command): boolean {
    const stub = this.stubOf(shard, key);
    if (stub === undefined || this.#isRemoved(shard, key)) return false;
    if (op === Op.append || op === Op.increment || op === Op.expire) return true;
    return (flags & Flag.ifValue) !== 0 && expected.length === stub.length;
  }

  /** Notes the effect of a command on stubs. Simulated shards are too small for the limits of a range delete. */
  executed(shard: number, { op, flags, key, value, version }: Command): void {
    if (op === Op.deleteRange) {
      this.#removed.push({ shard, from: key, to: value });
      return;
    }
    const stub = this.stubOf(shard, key);
    if (stub === undefined || op === Op.leaveQueue) return;
    // A comparison that did not wait has another length.
    if ((flags & (Flag.ifAbsent | Flag.ifValue)) !== 0) return;
    if ((flags & Flag.ifVersion) !== 0 && version !== stub.version) return;
    this.#removed.push({ shard, from: key, to: concatBytes(key, Uint8Array.of(0)) });
  }

  #isRemoved(shard: number, key: Uint8Array): boolean {
    return this.#removed.some(
      ({ shard: of, from, to }) =>
        of === shard && compareBytes(from, key) <= 0 && (to.length === 0 || compareBytes(key, to) < 0),
    );
  }
}
