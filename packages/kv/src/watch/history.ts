import { Reader, Scratch } from '@flotilla/base';
import { eventWeight, limits, type ShardEvent } from '@flotilla/wire';
import { getOrdered, getU16, setOrdered, setU16, setU53 } from '../records/fields.ts';
import { SystemItemType } from '../system/system-format.ts';
import type { WatchedShard } from './watched-shard.ts';

const KEY_AT = 26;
const payloadScratch = new Scratch();

export interface StoredEvent extends ShardEvent {
  /** Log time of the change. */
  readonly time: number;
  /** Total weight of the earlier events, including removed ones, since the history was last empty. */
  readonly offset: number;
}

/**
 * The events of one shard, in revision order. The offsets give the size of the history from its first and last event,
 * so that loading a shard does not read the others.
 *
 *   id: revision u64, big-endian      payload: time u53 · offset u53 · createVersion u53 · key bytes16 · value
 */
export class History {
  readonly #shard: WatchedShard;
  #oldest: Pick<StoredEvent, 'revision' | 'time' | 'offset'> | undefined;
  #endOffset = 0;
  #lastRevision = 0;

  constructor(shard: WatchedShard) {
    this.#shard = shard;
    shard.last(SystemItemType.event, (id, payload) => {
      const last = decode(id, payload);
      this.#lastRevision = last.revision;
      this.#endOffset = last.offset + eventWeight(last);
    });
    this.#findOldest(0);
  }

  /** No event is newer than this. */
  get lastRevision(): number {
    return this.#lastRevision;
  }

  /** Log time of the oldest event; undefined if there is none. */
  get oldestTime(): number | undefined {
    return this.#oldest?.time;
  }

  /** Total weight of the events. After a split it includes those in between that went to the other half. */
  get bytes(): number {
    return this.#endOffset - (this.#oldest?.offset ?? 0);
  }

  /** Stores an event at the shard's current revision. */
  append(time: number, createVersion: number, key: Uint8Array, value: Uint8Array): void {
    const revision = this.#shard.revision();
    const offset = this.#endOffset;
    const payload = payloadScratch.take(KEY_AT + key.length + value.length);
    setU53(payload, 0, time);
    setU53(payload, 8, offset);
    setU53(payload, 16, createVersion);
    setU16(payload, 24, key.length);
    payload.set(key, KEY_AT);
    payload.set(value, KEY_AT + key.length);
    this.#shard.put(SystemItemType.event, idOf(revision), payload);
    this.#oldest ??= { revision, time, offset };
    this.#endOffset += eventWeight({ revision, createVersion, key, value });
    this.#lastRevision = revision;
  }

  /** Visits the events from a revision on, until `visit` returns false. Their bytes are valid only during the call. */
  scan(revision: number, visit: (event: StoredEvent) => boolean): void {
    this.#shard.scan(SystemItemType.event, idOf(revision), (id, payload) => visit(decode(id, payload)));
  }

  /** Removes the oldest events for as long as `shouldRemove` returns true. It receives the weight that remains. */
  trim(shouldRemove: (event: StoredEvent, bytes: number) => boolean): void {
    if (this.#oldest === undefined) return;
    const revisions: number[] = [];
    this.scan(this.#oldest.revision, (event) => {
      if (!shouldRemove(event, this.#endOffset - event.offset)) return false;
      revisions.push(event.revision);
      return true;
    });
    for (const revision of revisions) {
      // A move cannot split a revision between deltas, so each removal takes its own.
      this.#shard.advanceRevision();
      this.#shard.delete(SystemItemType.event, idOf(revision));
    }
    const last = revisions.at(-1);
    if (last !== undefined) this.#findOldest(last + 1);
  }

  #findOldest(from: number): void {
    this.#oldest = undefined;
    this.scan(from, ({ revision, time, offset }) => {
      this.#oldest = { revision, time, offset };
      return false;
    });
    // A replica that restarts now would begin at 0, and all replicas must store the same offsets.
    if (this.#oldest === undefined) this.#endOffset = 0;
  }
}

/** Returns the key in the payload of an event. */
export function eventKey(payload: Uint8Array): Uint8Array {
  return payload.subarray(KEY_AT, KEY_AT + getU16(payload, KEY_AT - 2));
}

function idOf(revision: number): Uint8Array {
  const id = new Uint8Array(8);
  setOrdered(id, 0, revision);
  return id;
}

function decode(id: Uint8Array, payload: Uint8Array): StoredEvent {
  const from = new Reader(payload);
  return {
    revision: getOrdered(id, 0),
    time: from.u53(),
    offset: from.u53(),
    createVersion: from.u53(),
    key: from.bytes16(limits.keyBytes),
    value: from.raw(from.remaining),
  };
}
