import { concatBytes, type Entry, must, Reader, Writer } from '@flotilla/base';
import type { LogStore, Signing } from '@flotilla/ports';
import { DIGEST_BYTES, evidenceLimits, type IndexRange, type Statement } from '@flotilla/wire';

/** term u53 · kind u8 · SHA-256 of the data. A chain is the SHA-256 of consecutive records. */
const RECORD_BYTES: number = 9 + DIGEST_BYTES;
const NEVER = Number.POSITIVE_INFINITY;
/** Bounds what is read from the log for one request. */
const LOG_BYTES_MAX = 4 << 20;
const STATEMENTS_PER_REQUEST_MAX = 8;

export interface AppliedReplica extends Pick<Statement, 'group' | 'raftId'> {
  readonly applied: { readonly index: number; readonly term: number };
}

/** The digests of the entries that a replica applied last. No index is hashed twice, so no two chains conflict. */
export class EntryDigests {
  readonly #replica: AppliedReplica;
  readonly #signing: Signing;
  #records = new Writer(RECORD_BYTES);
  #first: number;
  /** Entries from this index on may still be read from the log. */
  #floor: number;

  /** `first` is the next entry that will be added. */
  constructor(replica: AppliedReplica, signing: Signing, first: number) {
    this.#replica = replica;
    this.#signing = signing;
    this.#first = first;
    this.#floor = first - evidenceLimits.chainEntries;
  }

  get first(): number {
    return this.#first;
  }

  get last(): number {
    return this.#first + this.#records.length / RECORD_BYTES - 1;
  }

  add(entry: Entry): void {
    this.continueAfter(entry.index - 1);
    this.#write(this.#records, entry);
  }

  /** Starts again if a snapshot has taken the replica beyond the last digest. */
  continueAfter(index: number): void {
    if (index <= this.last) return;
    this.#records.reset();
    this.#first = index + 1;
    this.#floor = NEVER;
  }

  /** Keeps between `count` and twice as many digests. */
  trim(count: number): void {
    const dropped = this.last - this.#first + 1 - count;
    if (dropped < count) return;
    this.#replace(
      this.#first + dropped,
      this.#records.bytes.subarray(dropped * RECORD_BYTES, this.#records.length),
    );
    this.#floor = NEVER;
  }

  /** Adds the entries from `from` on that were applied before the first digest, as far as the log has them. */
  extendFromLog(log: LogStore, from: number): void {
    const { group, applied } = this.#replica;
    if (Math.max(from, this.#floor) >= this.#first) return;
    // A write that truncates the log may still be queued. With a matching term, all earlier entries are the applied ones.
    if (log.term(group, applied.index) !== applied.term) return;
    const first = Math.max(from, this.#floor, log.span(group).first);
    if (first >= this.#first) return;
    const earlier = new Writer();
    for (let next = first, bytesLeft = LOG_BYTES_MAX; next < this.#first; ) {
      if (bytesLeft <= 0) {
        this.#floor = NEVER;
        return;
      }
      for (const entry of log.entries(group, next, this.#first, bytesLeft)) {
        this.#write(earlier, entry);
        bytesLeft -= entry.data.length;
        next++;
      }
    }
    this.#replace(first, concatBytes(earlier.take(), this.#records.take()));
  }

  /** Returns undefined unless all of the range is present. */
  chainOf({ first, last }: IndexRange): Uint8Array | undefined {
    if (first < this.#first || last > this.last) return undefined;
    return this.#signing.sha256(
      this.#records.bytes.subarray(this.#offsetOf(first), this.#offsetOf(last + 1)),
    );
  }

  /** The index must be present. */
  termAt(index: number): number {
    return new Reader(this.#records.bytes, this.#offsetOf(index)).u53();
  }

  /** Covers a prefix of the range, which may be any pair of numbers. */
  statements(range: IndexRange): Statement[] {
    const { group, raftId, applied } = this.#replica;
    const { chainEntries } = evidenceLimits;
    const end = Math.min(range.last, this.last);
    const statements: Statement[] = [];
    let first = Math.max(range.first, 1);
    if (first <= end && first < this.#first) {
      const last = Math.min(end, this.#first - 1);
      statements.push({ kind: 'skipped', group, raftId, term: applied.term, first, last });
      first = last + 1;
    }
    while (first <= end && statements.length < STATEMENTS_PER_REQUEST_MAX) {
      const term = this.termAt(first);
      let last = Math.min(end, Math.ceil(first / chainEntries) * chainEntries);
      while (this.termAt(last) !== term) last--;
      const chain = must(this.chainOf({ first, last }), 'the range is present');
      statements.push({ kind: 'chain', group, raftId, term, first, last, chain });
      first = last + 1;
    }
    return statements;
  }

  #offsetOf(index: number): number {
    return (index - this.#first) * RECORD_BYTES;
  }

  #replace(first: number, records: Uint8Array): void {
    this.#first = first;
    this.#records = new Writer(records.length);
    this.#records.raw(records);
  }

  #write(out: Writer, { term, kind, data }: Entry): void {
    out.u53(term);
    out.u8(kind);
    out.raw(this.#signing.sha256(data));
  }
}
