import { NewerFormatError, Reader, u53At, Writer } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import {
  ENTRY_FORMAT,
  isSupportedFormat,
  readWatchPolicy,
  type WatchPolicy,
  writeWatchPolicy,
} from '@flotilla/wire';
import { GROUP_SHARD, GroupKind, type KeySpace } from '../records/keys.ts';
import type { Shard } from '../shards/shard.ts';

const RECORD_BYTES = 9;

/** The state of a group that belongs to no shard. Stored: format u8 · log time u53 · [watch policy]. */
export class GroupRecord {
  /** The format whose rules apply follows. Never decreases. */
  format: number = ENTRY_FORMAT;
  /** The highest timestamp of an applied entry. */
  time = 0;
  /** Undefined until an entry sets it. */
  watchPolicy: WatchPolicy | undefined;
  readonly #gid: number;
  readonly #store: StateStore;
  readonly #key: Uint8Array;
  #storedFormat: number = ENTRY_FORMAT;
  #storedTime = 0;
  #storedPolicy: WatchPolicy | undefined;

  constructor(gid: number, store: StateStore, keys: KeySpace) {
    this.#gid = gid;
    this.#store = store;
    this.#key = keys.head(GROUP_SHARD, 0, GroupKind.group);
  }

  advanceTime(stamp: number): void {
    if (stamp > this.time) this.time = stamp;
  }

  /** Returns the shard's log time, which never decreases, even after a move to a group whose time is behind. */
  timeOf(shard: Shard): number {
    return Math.max(shard.timeFloor, this.time);
  }

  load(): void {
    const stored = this.#store.get(this.#key);
    const format = stored === undefined ? ENTRY_FORMAT : stored[0];
    if (!isSupportedFormat(format)) {
      throw new NewerFormatError(
        `the state of group ${this.#gid} has format ${format} and needs a newer version of Flotilla`,
        { format },
      );
    }
    this.format = format;
    this.time = stored === undefined ? 0 : u53At(stored, 1);
    const hasPolicy = stored !== undefined && stored.length > RECORD_BYTES;
    this.watchPolicy = hasPolicy ? readWatchPolicy(new Reader(stored, RECORD_BYTES)) : undefined;
    this.#storedPolicy = this.watchPolicy;
    this.#storedFormat = this.format;
    this.#storedTime = this.time;
  }

  flush(): void {
    const { format, time, watchPolicy } = this;
    if (this.#storedTime === time && this.#storedFormat === format && this.#storedPolicy === watchPolicy)
      return;
    const out = new Writer(48);
    out.u8(format);
    out.u53(time);
    if (watchPolicy !== undefined) writeWatchPolicy(out, watchPolicy);
    this.#store.put(this.#key, out.finish());
    this.#storedPolicy = watchPolicy;
    this.#storedFormat = this.format;
    this.#storedTime = this.time;
  }
}
