import { DecodeError, Reader } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import {
  EntryBody,
  emptyCommand,
  emptyRead,
  entryBodyOf,
  isFeedOp,
  isKeyRead,
  isSupportedFormat,
  readBatchHead,
  readCommand,
  readEntryHead,
  readRead,
  shardOfField,
} from '@flotilla/wire';
import { keyUnder } from '../records/keys.ts';
import type { ShardLookup } from '../shards/shard-lookup.ts';

/**
 * Tells the state store which records a batch is about to look up, while lookups wait for the disk. This changes no state,
 * and no result depends on it. Each method returns true if it will call `done`, and false if there is nothing to wait for.
 */
export class Prefetcher {
  readonly #store: StateStore;
  readonly #lookup: ShardLookup;

  constructor(store: StateStore, lookup: ShardLookup) {
    this.#store = store;
    this.#lookup = lookup;
  }

  get isActive(): boolean {
    return this.#store.isCold === true;
  }

  entries(entries: readonly { readonly data: Uint8Array }[], done: () => void): boolean {
    return this.#prefetch(done, (add) => {
      const command = emptyCommand();
      for (const { data } of entries) {
        const head = isSupportedFormat(data[0]) ? readEntryHead(data) : undefined;
        if (head === undefined || entryBodyOf(head) !== EntryBody.clientBatch) continue;
        const from = new Reader(data, head.bodyAt);
        readBatchHead(from);
        for (let left = head.count; left > 0; left--) {
          readCommand(from, command);
          // The key of a feed command is the leader's stamp.
          if (!isFeedOp(command.op)) add(command);
        }
      }
    });
  }

  /** `count` encoded reads start at `at`. */
  reads(body: Uint8Array, at: number, count: number, done: () => void): boolean {
    return this.#prefetch(done, (add) => {
      const from = new Reader(body, at);
      const read = emptyRead();
      for (let left = count; left > 0; left--) {
        readRead(from, read);
        if (isKeyRead(read.kind)) add(read);
      }
    });
  }

  #prefetch(
    done: () => void,
    collect: (add: (item: { shard: number; key: Uint8Array }) => void) => void,
  ): boolean {
    if (!this.isActive) return false;
    const keys: Uint8Array[] = [];
    try {
      collect(({ shard: field, key }) => {
        const shard = this.#lookup.findServing(shardOfField(field), undefined);
        if (shard !== undefined && key.length > 0) keys.push(keyUnder(shard.recordHead, key));
      });
    } catch (error) {
      // The batch is refused when it is evaluated.
      if (!(error instanceof DecodeError)) throw error;
    }
    return this.#store.prefetch?.(keys, done) ?? false;
  }
}
