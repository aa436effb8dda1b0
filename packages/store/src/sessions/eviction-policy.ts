import type { RowSummary } from '@flotilla/kv';
import { sessionUser } from '@flotilla/wire';

/** A leader evicts when a shard has more than the first share of its limit of rows, until the second remains. */
export const EVICT_ABOVE: number = 3 / 4;
export const EVICT_TO: number = 1 / 2;

/**
 * Chooses sessions to evict so that at most `rowsMax` rows remain. `rows` is ordered by the age of the session, oldest first.
 * A user loses only the rows beyond its max-min fair share.
 */
export function chooseEvictions(rows: readonly RowSummary[], rowsMax: number): Uint8Array[] {
  const byUser = new Map<number, RowSummary[]>();
  for (const row of rows) {
    const user = sessionUser(row.session);
    byUser.getOrInsert(user, []).push(row);
  }
  let left = rowsMax;
  return [...byUser.values()]
    .sort((one, other) => one.length - other.length)
    .flatMap((own, at) => {
      const kept = Math.min(own.length, Math.floor(left / (byUser.size - at)));
      left -= kept;
      return chooseOfUser(own, kept);
    });
}

/**
 * Chooses closed rows, and then those that have been idle longest. The newest sessions are exempt, even if they are closed.
 * Otherwise the cutoff would pass the sessions of clients that have only just connected.
 */
function chooseOfUser(rows: readonly RowSummary[], kept: number): Uint8Array[] {
  return rows
    .slice(0, rows.length - Math.ceil(kept / 2))
    .sort((one, other) => Number(other.isClosed) - Number(one.isClosed) || one.revision - other.revision)
    .slice(0, rows.length - kept)
    .map(({ session }) => session);
}
