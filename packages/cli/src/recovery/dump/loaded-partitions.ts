import { equalBytes } from '@flotilla/base';
import type { Db, WriteOptions } from '@flotilla/client';
import { partitionOfKey, partOfKey } from '@flotilla/client/internal/collection-keys';
import type { PartitionCopy, PartitionState } from '@flotilla/client/internal/collections';
import { KEY_EXISTS, type LoadTarget } from '../../data/transfer/load.ts';
import {
  deleteCommand,
  forEachCopy,
  PartitionCopies,
  partitionText,
} from '../../data/transfer/partition-copies.ts';
import { CommandFailure } from '../../framework/failure.ts';
import type { Output } from '../../framework/output.ts';

/** The partitions of collections in one pass of a load. It writes only those that the cluster lacks. */
export class LoadedPartitions implements LoadTarget {
  readonly #database: Db;
  readonly #target: LoadTarget;
  /** False in a plan, and while a file is checked. */
  readonly #writes: boolean;
  readonly #copies: PartitionCopies;
  readonly #states = new Map<PartitionCopy, Promise<PartitionState>>();
  readonly #begun: PartitionCopy[] = [];

  constructor(database: Db, target: LoadTarget, writes: boolean) {
    this.#database = database;
    this.#target = target;
    this.#writes = writes;
    this.#copies = new PartitionCopies(database);
  }

  put(key: Uint8Array, value: Uint8Array, conditions?: WriteOptions): Promise<unknown> {
    const name = partitionOfKey(key);
    if (name === undefined) return this.#target.put(key, value, conditions);
    const copy = this.#copies.of(name);
    const isData = this.#copies.note(name, key, value);
    return this.#states
      .getOrInsertComputed(copy, () => this.#begin(copy))
      .then(async (state) => {
        if (state !== 'live') return isData && (await this.#target.put(key, value, conditions));
        if (conditions?.ifAbsent) throw KEY_EXISTS;
        // A load that is repeated finds the partitions that it has finished.
        if (partOfKey(name, key) !== 'data') return;
        const live = await this.#database.get(key);
        if (live !== undefined && equalBytes(live.value, value)) return;
        throw new CommandFailure(
          `${partitionText(copy)} has another state in the cluster: add --if-absent to keep it, or first remove it with ${deleteCommand(copy)}`,
        );
      });
  }

  /** Call it after the last record. */
  async finish(output: Output): Promise<void> {
    if (this.#writes) return this.#copies.finish(this.#begun, true, output);
    await forEachCopy(this.#begun, async (copy) => {
      if (copy.definition !== undefined) return copy.catalog();
      throw new CommandFailure(
        `nothing was stored, because the input lacks the definition of ${partitionText(copy)}: dump that whole prefix. To add rows, use flotilla collection import`,
      );
    });
  }

  async #begin(copy: PartitionCopy): Promise<PartitionState> {
    const state = await this.#copies.look(copy);
    if (state === 'live') return state;
    if (this.#writes) await this.#copies.begin(copy, state);
    this.#begun.push(copy);
    return state;
  }
}
