import { equalBytes, plural, utf8Encode } from '@flotilla/base';
import type { Db, SavedRecord } from '@flotilla/client';
import { CANCELLED_RECEIPT } from '@flotilla/wire';
import { CommandFailure } from '../../framework/failure.ts';
import { RecordSorter } from '../source/record-sorter.ts';
import { type KeyRules, put, type ReconcileOptions, reconcile } from './reconcile.ts';

/** The receipts in the restore of a prefix. A receipt does not say which keys its request wrote, so the operator decides on later ones. */

const CANCELLED = utf8Encode(CANCELLED_RECEIPT);

const CHOICE =
  'Add --reset-request-ids or --keep-request-ids. ' +
  'With --reset-request-ids, which needs --overwrite and --delete-extra, those requests can be applied again, and then repeat their effects outside the prefix. ' +
  'With --keep-request-ids, they keep their outcome, and their effects on the keys that are reset are lost';

type Options = Pick<ReconcileOptions, 'plan' | 'signal' | 'report'>;

/** Creates the missing receipts. `replaces` changes those that differ, and `deleteExtra` deletes those of later requests. */
function rulesOf(replaces: boolean): KeyRules {
  const remove: KeyRules['remove'] = async (
    database,
    { keyBytes, value, version },
    { deleteExtra, plan },
  ) => {
    // A cancelled request has written nothing, and its caller relies on that for good.
    if (!deleteExtra || (value !== undefined && equalBytes(value, CANCELLED))) return 'extra';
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

export class PrefixReceipts implements Disposable {
  readonly #database: Db;
  /** Undefined if the target can have no receipts. */
  readonly #prefix: Uint8Array | undefined;
  /** A sorter can be read only once. */
  readonly #checked = new RecordSorter();
  readonly #restored = new RecordSorter();

  constructor(database: Db, prefix: Uint8Array | undefined) {
    this.#database = database;
    this.#prefix = prefix;
  }

  get count(): number {
    return this.#restored.count;
  }

  async add(records: readonly SavedRecord[]): Promise<void> {
    await Promise.all([this.#checked.add(records), this.#restored.add(records)]);
  }

  /** Refuses a restore after which a receipt would not match the keys. */
  async check(resetsKeys: boolean, signal: AbortSignal): Promise<void> {
    let count = 0;
    const report: Options['report'] = (outcome) => {
      if (outcome === 'overwritten' || outcome === 'deleted') count++;
      return undefined;
    };
    await this.#reconcile(this.#checked, true, resetsKeys, { plan: true, signal, report });
    if (count > 0)
      throw new CommandFailure(
        `nothing was written, because the cluster has ${plural(count, 'request ID')} of the prefix with an outcome that the backup lacks. ${CHOICE}`,
      );
  }

  restore(resets: boolean, options: Options): Promise<void> {
    return this.#reconcile(this.#restored, resets, resets, options);
  }

  [Symbol.dispose](): void {
    this.#checked[Symbol.dispose]();
    this.#restored[Symbol.dispose]();
  }

  async #reconcile(
    saved: RecordSorter,
    replaces: boolean,
    deleteExtra: boolean,
    options: Options,
  ): Promise<void> {
    const prefix = this.#prefix;
    if (prefix === undefined) return;
    // With `overwrite`, the scan has the values.
    await reconcile(
      this.#database,
      saved.sorted(),
      { ...options, prefix, overwrite: true, deleteExtra },
      rulesOf(replaces),
    );
  }
}
