import { putU53, u53At } from '@flotilla/base';
import type { Host, Replica } from '@flotilla/host';
import type { LogStore, Signing } from '@flotilla/ports';
import { type ChainStatement, DIGEST_BYTES } from '@flotilla/wire';
import { chainOf, extendChain } from './chains.ts';

/** The replicas of a busy group sign at multiples of this index, so that their statements can be compared. */
export const FIXED_INTERVAL = 256;
/** The chains at the last `FIXED_INTERVAL` indexes are kept, and those at this many fixed indexes. */
const FIXED_KEPT = 128;
/** index u53 · term u53 · chain */
const RECORD_BYTES: number = 16 + DIGEST_BYTES;
/** Bounds what is read from the log for one chain. A longer tail is signed as it is applied. */
const TAIL_BYTES_MAX = 256 << 10;

export interface ChainHistoryOptions {
  readonly epoch: number;
  readonly signing: Signing;
  readonly host: Pick<Host, 'attempt'>;
  readonly ports: { readonly logStore: LogStore };
}

interface Link {
  readonly term: number;
  readonly chain: Uint8Array;
}

/** The recent values of one replica's chain. After a restart or a snapshot, it continues from the stored value. */
export class ChainHistory {
  readonly epoch: number;
  /** The first index since the last restart or snapshot at which the replica had a chain. */
  #start = Number.POSITIVE_INFINITY;
  #last = 0;
  readonly #replica: Replica;
  readonly #options: ChainHistoryOptions;
  readonly #recent = new Uint8Array(FIXED_INTERVAL * RECORD_BYTES);
  readonly #fixed = new Uint8Array(FIXED_KEPT * RECORD_BYTES);
  /** The chain over the last tail that was hashed. Within a term, an index has one entry. */
  #tail: (Link & { readonly index: number }) | undefined;

  constructor(replica: Replica, options: ChainHistoryOptions) {
    this.epoch = options.epoch;
    this.#replica = replica;
    this.#options = options;
  }

  /** Whether the index precedes every chain that is kept. */
  isForgotten(index: number): boolean {
    this.update();
    const isStarted = this.#start <= this.#last;
    return isStarted && index < Math.max(this.#start, this.#last - (FIXED_KEPT - 1) * FIXED_INTERVAL);
  }

  /** Records the chain at the applied index. */
  update(): void {
    const { applied, annotation } = this.#replica;
    const { index, term } = applied;
    if (index === this.#last) return;
    const chain = chainOf(annotation, this.epoch);
    if (index !== this.#last + 1 || chain === undefined) this.#start = Number.POSITIVE_INFINITY;
    this.#last = index;
    if (chain === undefined) return;
    this.#start = Math.min(this.#start, index);
    const [records, at] = this.#slotOf(index);
    putU53(records, at, index);
    putU53(records, at + 8, term);
    records.set(chain, at + 16);
  }

  /** The last index at which this replica can compute a chain of this kind. */
  lastIndex(kind: ChainStatement['kind']): number {
    const { raft, applied } = this.#replica;
    return this.at(kind, raft.lastIndex) === undefined ? applied.index : raft.lastIndex;
  }

  /** The chain of the applied entries, or that of the log in the current term. */
  at(kind: ChainStatement['kind'], index: number): Link | undefined {
    this.update();
    if (index > this.#last) return kind === 'log' ? this.#tailAt(index) : undefined;
    const [records, at] = this.#slotOf(index);
    if (index < this.#start || u53At(records, at) !== index) return undefined;
    const term = kind === 'log' ? this.#replica.raft.term : u53At(records, at + 8);
    return { term, chain: records.slice(at + 16, at + RECORD_BYTES) };
  }

  /**
   * Answers a request with the last fixed index in its range, or else with the last index that this replica has. If the range is
   * too old, the applied index shows the requester that it is behind.
   */
  statements(kind: ChainStatement['kind'], first: number, last: number): ChainStatement[] {
    const { group, raftId, raft, applied } = this.#replica;
    const end = Math.min(last, kind === 'log' ? raft.lastIndex : applied.index);
    const fixed = end - (end % FIXED_INTERVAL);
    for (const index of [fixed, end, applied.index]) {
      const link = index < first ? undefined : this.at(kind, index);
      if (link !== undefined) return [{ kind, group, raftId, epoch: this.epoch, index, ...link }];
    }
    return [];
  }

  #slotOf(index: number): [Uint8Array, number] {
    const offset = index % FIXED_INTERVAL;
    if (offset !== 0) return [this.#recent, offset * RECORD_BYTES];
    return [this.#fixed, ((index / FIXED_INTERVAL) % FIXED_KEPT) * RECORD_BYTES];
  }

  /**
   * Returns the chain of the stored log at an index. An entry of the current term proves that the stored log is the
   * leader's up to there, whatever writes are queued.
   */
  #tailAt(index: number): Link | undefined {
    const { epoch, signing, host, ports } = this.#options;
    const { logStore } = ports;
    const { group, raft, applied, annotation, broken } = this.#replica;
    if (this.#tail?.index === index && this.#tail.term === raft.term) return this.#tail;
    const head = chainOf(annotation, epoch);
    if (head === undefined || broken !== undefined) return undefined;
    const span = logStore.span(group);
    if (span.first > applied.index + 1 || span.last < index || logStore.term(group, index) !== raft.term)
      return undefined;
    this.#tail = undefined;
    host.attempt(this.#replica, () => {
      const entries = logStore.entries(group, applied.index + 1, index + 1, TAIL_BYTES_MAX);
      if (entries.at(-1)?.index !== index) return;
      const chain = entries.reduce((before, entry) => extendChain(signing, before, entry), head);
      this.#tail = { index, term: raft.term, chain };
    });
    return this.#tail;
  }
}
