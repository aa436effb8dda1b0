import { binaryText, equalBytes, plural } from '@flotilla/base';
import { ConflictError, type Db, type SavedRecord } from '@flotilla/client';
import { isCatalog, partitionOfKey, partOfKey } from '@flotilla/client/internal/collection-keys';
import type { PartitionCopy, PartitionState } from '@flotilla/client/internal/collections';
import { forEachCopy, PartitionCopies, partitionText } from '../../data/transfer/partition-copies.ts';
import { CommandFailure } from '../../framework/failure.ts';
import type { Output } from '../../framework/output.ts';
import { printable } from '../../framework/text/bytes.ts';
import { type KeyOutcome, type KeyRules, keyRules, type ReconcileOptions } from './reconcile.ts';

type Mode = Pick<ReconcileOptions, 'overwrite' | 'deleteExtra' | 'plan'>;

/** The partitions of collections in the restore of a prefix. Only `overwrite` with `deleteExtra` replaces one. */
export class RestoredPartitions implements KeyRules {
  readonly #mode: Mode;
  readonly #replaces: boolean;
  readonly #copies: PartitionCopies;
  /** Those of the backup that are written, with what the cluster had. */
  readonly #written = new Map<PartitionCopy, PartitionState>();
  /** Those of the backup that stay as the cluster has them. */
  readonly #kept = new Set<PartitionCopy>();
  /** Those that only the cluster has, with `deleteExtra`. */
  readonly #deleted = new Set<PartitionCopy>();
  /** The keys of the backup's catalogs. */
  readonly #catalogs = new Set<string>();

  constructor(database: Db, mode: Mode) {
    this.#mode = mode;
    this.#replaces = mode.overwrite && mode.deleteExtra;
    this.#copies = new PartitionCopies(database);
  }

  get keepsAny(): boolean {
    return this.#kept.size > 0;
  }

  /** Notes a record of the backup under its new key. */
  add({ key, value }: SavedRecord, formerKey: Uint8Array): void {
    if (isCatalog(key, value)) this.#catalogs.add(binaryText(key));
    const name = partitionOfKey(key);
    if (name === undefined) return;
    const former = partitionOfKey(formerKey);
    if (former === undefined || former.tag !== name.tag)
      throw new CommandFailure(
        `nothing was written, because the records in "${printable(name.prefix)}" would name another partition: put a namespace before the whole --prefix in --to-prefix`,
      );
    this.#copies.note(name, key, value);
  }

  /** Decides on each partition of the backup. It writes nothing. */
  async check(output: Output): Promise<void> {
    await forEachCopy(this.#copies.all, async (copy) => {
      const state = await this.#copies.look(copy, this.#replaces);
      if (state === 'live' && !this.#mode.overwrite) return this.#kept.add(copy);
      if (state === 'live' && !this.#replaces)
        throw new CommandFailure(
          `nothing was written, because --overwrite would merge two states of ${partitionText(copy)}: add --delete-extra to replace it`,
        );
      const { namespace, collection } = copy.name;
      const replacesCatalog =
        this.#replaces && this.#catalogs.has(`${binaryText(namespace)}collection/catalog/${collection}`);
      if (copy.definition !== undefined && !replacesCatalog) await copy.catalog();
      return this.#written.set(copy, state);
    });
    if (this.#kept.size > 0)
      output.warn(
        `the cluster has ${plural(this.#kept.size, 'partition')} of the backup's collections, to which nothing is added: replace with --overwrite --delete-extra, or restore into a namespace with --to-prefix`,
      );
  }

  async begin(): Promise<void> {
    await forEachCopy(this.#written.keys(), (copy) =>
      this.#copies.begin(copy, this.#written.get(copy) as PartitionState),
    );
  }

  readonly restore: KeyRules['restore'] = (database, saved, live, options) => {
    const name = partitionOfKey(saved.key);
    // The partitions that stay rely on the current catalog.
    const keepsCatalog = live !== undefined && !this.#replaces && isCatalog(saved.key, saved.value);
    if (name === undefined)
      return keepsCatalog ? Promise.resolve('existing') : keyRules.restore(database, saved, live, options);
    const copy = this.#copies.of(name);
    if (this.#kept.has(copy)) return Promise.resolve('existing');
    if (partOfKey(name, saved.key) === 'data')
      return this.#inPartition(copy, keyRules.restore(database, saved, live, options));
    if (copy.former === undefined) return Promise.resolve('created');
    return Promise.resolve(equalBytes(copy.former.value, saved.value) ? 'unchanged' : 'overwritten');
  };

  readonly remove: KeyRules['remove'] = (database, live, options) => {
    const name = options.deleteExtra ? partitionOfKey(live.keyBytes) : undefined;
    if (name === undefined) return keyRules.remove(database, live, options);
    const copy = this.#copies.of(name);
    if (this.#kept.has(copy)) return Promise.resolve('extra');
    if (this.#written.has(copy) && partOfKey(name, live.keyBytes) !== 'position')
      return this.#inPartition(copy, keyRules.remove(database, live, options));
    if (!this.#written.has(copy)) this.#deleted.add(copy);
    return Promise.resolve('deleted');
  };

  async finish(output: Output): Promise<void> {
    await forEachCopy(this.#deleted, async (copy) => {
      await copy.look();
      await this.#copies.begin(copy, 'interrupted');
      await copy.release();
    });
    await this.#copies.finish([...this.#written.keys()], false, output);
  }

  /** After a conflict, the partition stays incomplete. */
  async #inPartition(copy: PartitionCopy, work: Promise<KeyOutcome>): Promise<KeyOutcome> {
    try {
      return await work;
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error;
      throw new CommandFailure(`another client has written to ${partitionText(copy)}`);
    }
  }
}
