import { localBytesOf } from '@flotilla/kv';
import type { CompactionDriver } from '../compaction/compaction-driver.ts';
import type { StoreContext } from '../node/context.ts';
import { isDataReplica } from '../node/data-replicas.ts';

/** About what a table holds for a stub, beyond its key. */
const RECORD_OVERHEAD_BYTES = 64;
const EXCESS_BYTES_MIN = 1_048_576;
/** The fractions of the tables that are worth a compaction, while offloads continue and after they have ended. */
const EXCESS_SHARE = { busy: 1 / 2, quiet: 1 / 8 } as const;
const QUIET_MS = 3_000;

/**
 * Compacts the state after offloads. The merge policy takes a new record to hide an old one of the same size, so it would not
 * notice that a small run of stubs has made most of the tables obsolete.
 */
export class SpaceReclaimer {
  readonly #context: StoreContext;
  readonly #compaction: Pick<CompactionDriver, 'reclaim'>;
  #coldBytes = 0;
  /** The growth of the cold bytes since the last compaction. After a restart, all of them may still be in the tables. */
  #offloadedBytes = 0;
  #offloadedAtMs = 0;

  constructor(context: StoreContext, compaction: Pick<CompactionDriver, 'reclaim'>) {
    this.#context = context;
    this.#compaction = compaction;
  }

  check(): void {
    const { host, ports, now } = this.#context;
    let [coldBytes, storedBytes] = [0, 0];
    for (const replica of host.replicas()) {
      if (!isDataReplica(replica) || replica.broken !== undefined) continue;
      for (const status of replica.machine.shards()) {
        coldBytes += status.coldBytes ?? 0;
        storedBytes += localBytesOf(status) + RECORD_OVERHEAD_BYTES * status.recordCount;
      }
    }
    if (coldBytes > this.#coldBytes) {
      this.#offloadedBytes += coldBytes - this.#coldBytes;
      this.#offloadedAtMs = now();
    }
    this.#coldBytes = coldBytes;
    // The merge policy knows about `freeBytes`.
    const { fileBytes = 0, freeBytes = 0 } = ports.stateCompactor?.usage() ?? {};
    const excessBytes = Math.min(this.#offloadedBytes, fileBytes - freeBytes - storedBytes);
    const share = now() - this.#offloadedAtMs < QUIET_MS ? EXCESS_SHARE.busy : EXCESS_SHARE.quiet;
    if (excessBytes >= Math.max(EXCESS_BYTES_MIN, share * fileBytes) && this.#compaction.reclaim())
      this.#offloadedBytes = 0;
  }
}
