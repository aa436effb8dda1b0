import type { RaftId } from '@flotilla/base';
import type { Replica } from './replica.ts';
import type { HostTuning } from './tuning.ts';

/** An append whose acknowledgement is looked for. */
interface Mark {
  readonly replica: Replica;
  readonly to: RaftId;
  /** Of its first entry. */
  readonly index: number;
  /** All that was sent up to it, and with it. */
  readonly sentBytes: number;
}

/**
 * The entries that all groups together have sent to one store, and that may still wait for its log (decision 58).
 *
 * Link and log keep the order. So when one append is acknowledged, all before it are written or lost, whatever their
 * group: a replica that takes nothing holds no room. And it is enough to look at one append now and then.
 */
export class StoreWindow {
  readonly #tuning: HostTuning;
  readonly #now: () => number;
  readonly #marks: Mark[] = [];
  #sentBytes = 0;
  #settledBytes = 0;
  /** Since when marks wait and none was acknowledged. */
  #silentSince = 0;

  constructor(tuning: HostTuning, now: () => number) {
    this.#tuning = tuning;
    this.#now = now;
  }

  get isFull(): boolean {
    return this.#sentBytes - this.#settledBytes >= this.#tuning.storeInflightBytesMax;
  }

  add(replica: Replica, to: RaftId, index: number, bytes: number): void {
    this.#sentBytes += bytes;
    const markedBytes = this.#marks.at(-1)?.sentBytes ?? this.#settledBytes;
    if (this.#sentBytes - markedBytes < this.#tuning.messageBytesMax / 4) return;
    if (this.#marks.length === 0) this.#silentSince = this.#now();
    this.#marks.push({ replica, to, index, sentBytes: this.#sentBytes });
  }

  /** Frees what the cores have heard of. If all was lost they never will: so a long silence frees all. */
  settle(): void {
    if (this.#marks.length === 0) return;
    const now = this.#now();
    const isLost = now - this.#silentSince >= this.#tuning.electionMs;
    const count = isLost ? this.#marks.length : this.#marks.findLastIndex(isOver) + 1;
    if (count === 0) return;
    this.#settledBytes = (this.#marks[count - 1] as Mark).sentBytes;
    this.#marks.splice(0, count);
    this.#silentSince = now;
  }
}

/** Who leads no more hears no acknowledgement. */
function isOver({ replica, to, index }: Mark): boolean {
  return !replica.isLeader || replica.raft.matchOf(to) >= index;
}
