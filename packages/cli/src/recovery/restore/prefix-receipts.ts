import { equalBytes } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { isCancelled } from '../../data/transfer/receipt-summary.ts';
import type { Batches } from '../source/record-sorter.ts';
import { type KeyRules, put, type ReconcileOptions, reconcile } from './reconcile.ts';

/** Writes the receipts in the restore of a prefix. */

type Options = Pick<ReconcileOptions, 'plan' | 'signal' | 'report'>;

/** Creates the missing receipts. `replaces` changes those that differ, and `deleteExtra` deletes those of later requests. */
function rulesOf(replaces: boolean): KeyRules {
  const remove: KeyRules['remove'] = async (
    database,
    { keyBytes, value, version },
    { deleteExtra, plan },
  ) => {
    // A cancelled request has written nothing, and its caller relies on that for good.
    if (!deleteExtra || (value !== undefined && isCancelled(value))) return 'extra';
    if (!plan) await database.delete(keyBytes, { ifVersion: version });
    return 'deleted';
  };
  const restore: KeyRules['restore'] = async (database, saved, live, options) => {
    if (saved.expiresAt !== 0 && saved.expiresAt <= Date.now())
      return live === undefined ? 'expired' : remove(database, live, options);
    if (live?.value !== undefined && equalBytes(live.value, saved.value)) return 'unchanged';
    if (live !== undefined && !replaces) return 'existing';
    if (!options.plan) await put(database, saved, live?.version ?? 0);
    return live === undefined ? 'created' : 'overwritten';
  };
  return { restore, remove };
}

export function restoreReceipts(
  database: Db,
  saved: Batches,
  prefix: Uint8Array,
  resets: boolean,
  options: Options,
): Promise<void> {
  // With `overwrite`, the scan has the values.
  return reconcile(
    database,
    saved,
    { ...options, prefix, overwrite: true, deleteExtra: resets },
    rulesOf(resets),
  );
}
