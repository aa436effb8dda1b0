import { Status, sessionLimits, sessionOpenedAt, sessionUser } from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import { message, struct, u32, u53, type ValueOf } from '@flotilla/wire/layout';
import type { Shard } from '../shards/shard.ts';
import { SystemItemType } from '../system/system-format.ts';
import type { SystemItems } from '../system/system-items.ts';

const userId = message(u32);
const cutoff = message(
  struct({
    /** Every evicted session of the user was opened before this time. */
    all: u53,
    /** The same for the evicted sessions that were not closed. */
    unclosed: u53,
  }),
);
type Cutoff = ValueOf<typeof cutoff>;

const NO_CUTOFF: Cutoff = { all: 0, unclosed: 0 };

type CutOffStatus = typeof Status.sessionExpired | typeof Status.sessionTooOld;

/**
 * Decides whether a session may get a row. A shard does not remember which rows it has evicted, only a time for each user.
 * An older session gets no row, so none of its commands can execute again. Sessions that have a row are not affected.
 */
export class SessionCutoffs {
  readonly #items: SystemItems;

  constructor(items: SystemItems) {
    this.#items = items;
  }

  /** Returns why a session without a row will never get one, or undefined if it may. */
  check(shard: Shard, session: Uint8Array, entryFormat: number): CutOffStatus | undefined {
    const { all, unclosed } = this.#get(shard, sessionUser(session));
    const openedAt = sessionOpenedAt(session);
    if (openedAt < (shard.standby?.resync?.sessionCutoff ?? 0)) return Status.sessionExpired;
    if (openedAt >= all) return undefined;
    // A client that awaits an answer has not closed its session.
    const mayHaveExecuted = openedAt < unclosed;
    return mayHaveExecuted || !supports(entryFormat, 'sessionEviction')
      ? Status.sessionExpired
      : Status.sessionTooOld;
  }

  /** Whether a new row must wait. The last rows are reserved, in case a user opens sessions faster than they are evicted. */
  isFull(shard: Shard, session: Uint8Array, now: number): boolean {
    const { rowsPerShard, reservedFrom, life } = sessionLimits;
    if (shard.rowCount < reservedFrom * rowsPerShard) return false;
    if (shard.rowCount >= rowsPerShard) return true;
    return this.#get(shard, sessionUser(session)).all > Math.max(0, now - life);
  }

  /** Records that these rows are evicted at the shard's current revision. */
  raise(shard: Shard, rows: Iterable<{ readonly session: Uint8Array; readonly isClosed: boolean }>): void {
    const raised = new Map<number, Cutoff>();
    for (const { session, isClosed } of rows) {
      const user = sessionUser(session);
      const { all, unclosed } = raised.get(user) ?? this.#get(shard, user);
      const after = sessionOpenedAt(session) + 1;
      raised.set(user, {
        all: Math.max(all, after),
        unclosed: isClosed ? unclosed : Math.max(unclosed, after),
      });
    }
    for (const [user, value] of raised)
      this.#items.put(shard, SystemItemType.sessionCutoff, userId.encode(user), cutoff.encode(value));
  }

  #get(shard: Shard, user: number): Cutoff {
    const payload = this.#items.get(shard, SystemItemType.sessionCutoff, userId.encode(user));
    return payload === undefined ? NO_CUTOFF : cutoff.decode(payload);
  }
}
