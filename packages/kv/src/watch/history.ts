import { putU32, putU53, Reader, Scratch } from '@flotilla/base';
import { eventWeight, type ShardEvent } from '@flotilla/wire';
import { getOrdered, getU16, setOrdered, setU16 } from '../records/fields.ts';
import { SystemItemType } from '../system/system-format.ts';
import { placeholderOf } from '../tiering/stub.ts';
import type { WatchedShard } from './watched-shard.ts';

/** An event's ID ends with its revision. */
export const REVISION_BYTES = 8;
const OFFSET_AT = 8;
const KEY_AT = 26;
/** A bit of the key's length. */
const HAS_PREVIOUS = 0x8000;
/** Another: the stored previous value is a stub. Since format 3. */
const HAS_STUB = 0x4000;
const KEY_LENGTH = HAS_STUB - 1;
/** No revision starts with this byte. */
const OWNED = 1;
const OWNER_MAX = 0xffff_ffff;
const payloadScratch = new Scratch();

/**
 * The value that an event has replaced. If the replaced record was cold, the event keeps its `stub`, and `previous`
 * is a placeholder.
 */
export interface PreviousValue {
  readonly previous: Uint8Array;
  readonly stub: Uint8Array | undefined;
}

interface NewEvent extends ShardEvent {
  readonly stub?: Uint8Array | undefined;
}

export interface StoredEvent extends NewEvent {
  /** Log time of the change. */
  readonly time: number;
  /** Total weight of the earlier events, including removed ones, since the history was last empty. */
  readonly offset: number;
}

/**
 * The events of one user in one shard, in revision order. The offsets give the size of the history from its first and last event,
 * so that loading a shard does not read the others.
 *
 *   id:      [1 u8 · owner u32] · revision u64, both big-endian
 *   payload: time u53 · offset u53 · createVersion u53 · key bytes16 · [previous bytes32] · value
 */
export class History {
  /** The ID of the user. 0 stands for clients without one, and for all feeds of format 2. */
  readonly owner: number;
  readonly #shard: WatchedShard;
  /** All IDs start with it. */
  readonly #head: Uint8Array;
  #oldest: Pick<StoredEvent, 'revision' | 'time' | 'offset'> | undefined;
  #endOffset = 0;
  #lastRevision = 0;

  constructor(shard: WatchedShard, owner: number) {
    this.owner = owner;
    this.#shard = shard;
    this.#head = owner === 0 ? Uint8Array.of(0) : ownedHead(owner);
    shard.last(SystemItemType.event, this.#head, (id, payload) => {
      this.#lastRevision = revisionOf(id);
      this.#endOffset = eventEnd(payload);
    });
    this.#findOldest(0);
  }

  /** An upper bound on the revisions of the events. */
  get lastRevision(): number {
    return this.#lastRevision;
  }

  /** Log time of the oldest event; undefined if there is none. */
  get oldestTime(): number | undefined {
    return this.#oldest?.time;
  }

  /** Total weight of the events. After a split before format 6, it includes those in between that went to the other half. */
  get bytes(): number {
    return this.#endOffset - (this.#oldest?.offset ?? 0);
  }

  /** Stores an event. Its item has a revision of its own, because a move cannot split a revision between deltas. */
  append(time: number, event: NewEvent, itemRevision: number): void {
    const { revision, createVersion, key, value, stub } = event;
    const previous = stub ?? event.previous;
    const offset = this.#endOffset;
    const keyEnd = KEY_AT + key.length;
    const valueAt = previous === undefined ? keyEnd : keyEnd + 4 + previous.length;
    const payload = payloadScratch.take(valueAt + value.length);
    putU53(payload, 0, time);
    setEventOffset(payload, offset);
    putU53(payload, 16, createVersion);
    setU16(
      payload,
      24,
      previous === undefined ? key.length : key.length | HAS_PREVIOUS | (stub === undefined ? 0 : HAS_STUB),
    );
    payload.set(key, KEY_AT);
    if (previous !== undefined) {
      putU32(payload, keyEnd, previous.length);
      payload.set(previous, keyEnd + 4);
    }
    payload.set(value, valueAt);
    this.#shard.put(SystemItemType.event, this.#idOf(revision), payload, itemRevision);
    this.#oldest ??= { revision, time, offset };
    this.#endOffset += eventWeight(event);
    this.#lastRevision = revision;
  }

  /** Visits the events from a revision on, until `visit` returns false. Their bytes are valid only during the call. */
  scan(revision: number, visit: (event: StoredEvent) => boolean): void {
    this.#shard.scan(
      SystemItemType.event,
      this.#idOf(revision),
      (id, payload) => visit(decode(revisionOf(id), payload)),
      this.#head,
    );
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
      this.#shard.delete(SystemItemType.event, this.#idOf(revision));
    }
    const last = revisions.at(-1);
    if (last !== undefined) this.#findOldest(last + 1);
  }

  #idOf(revision: number): Uint8Array {
    const id = new Uint8Array((this.owner === 0 ? 0 : this.#head.length) + REVISION_BYTES);
    id.set(this.#head);
    setOrdered(id, id.length - REVISION_BYTES, revision);
    return id;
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
  return payload.subarray(KEY_AT, KEY_AT + (getU16(payload, KEY_AT - 2) & KEY_LENGTH));
}

/** Returns the stub in the payload of an event, if its previous value is cold. */
export function eventStub(payload: Uint8Array): Uint8Array | undefined {
  const keyField = getU16(payload, 24);
  if ((keyField & HAS_STUB) === 0) return undefined;
  return new Reader(payload, KEY_AT + (keyField & KEY_LENGTH)).bytes32(payload.length);
}

/** Returns the offset that follows the event with this payload. */
export function eventEnd(payload: Uint8Array): number {
  const event = decode(0, payload);
  return event.offset + eventWeight(event);
}

export function setEventOffset(payload: Uint8Array, offset: number): void {
  putU53(payload, OFFSET_AT, offset);
}

/** Returns the user in the ID of an event. */
export function eventOwner(id: Uint8Array): number {
  return id.subarray(1, -REVISION_BYTES).reduce((owner, byte) => owner * 256 + byte, 0);
}

/** Returns the users that have events in the shard, with one seek for each. */
export function historyOwners(shard: WatchedShard): readonly number[] {
  const owners: number[] = [];
  for (let count = -1; count < owners.length && owners.at(-1) !== OWNER_MAX;) {
    count = owners.length;
    shard.scan(SystemItemType.event, ownedHead((owners.at(-1) ?? 0) + 1), (id) => {
      owners.push(eventOwner(id));
      return false;
    });
  }
  return owners;
}

function ownedHead(owner: number): Uint8Array {
  return Uint8Array.of(OWNED, owner >>> 24, owner >>> 16, owner >>> 8, owner);
}

function revisionOf(id: Uint8Array): number {
  return getOrdered(id, id.length - REVISION_BYTES);
}

function decode(revision: number, payload: Uint8Array): StoredEvent {
  const from = new Reader(payload);
  const time = from.u53();
  const offset = from.u53();
  const createVersion = from.u53();
  const keyField = from.u16();
  const key = from.raw(keyField & KEY_LENGTH);
  const replaced = keyField >= HAS_PREVIOUS ? from.bytes32(from.remaining) : undefined;
  const stub = (keyField & HAS_STUB) === 0 ? undefined : replaced;
  const previous = stub === undefined ? replaced : placeholderOf(stub);
  const value = from.raw(from.remaining);
  return { revision, time, offset, createVersion, key, value, previous, stub };
}
