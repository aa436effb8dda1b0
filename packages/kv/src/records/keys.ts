import { assert } from '@flotilla/base';
import { limits } from '@flotilla/wire';
import { setOrdered } from './fields.ts';

/**
 * Key = prefix · shard u16 · generation u64 · kind u8 · name, all big-endian. The prefix identifies the group
 * and replica. It never appears in values, so a group's state can be copied by replacing the prefix. A
 * generation is one copy of one shard. Copies never share keys, so deleting a copy is a range delete.
 */

export const Kind = {
  /** name = the record's key. */
  record: 1,
  /** name = session ID, which starts with the session's open time, so rows sort by expiry. */
  row: 2,
  /** name = expiresAt u64 · the record's key; empty value. */
  expiry: 3,
  /** Change index of an export (see `change-index`). The generation is the log index of `BeginExport`. */
  change: 4,
  /** name = type u8 · ID (see `system-items`). Since format 2. */
  system: 5,
  /** Former records and system items of a marked shard (see `Mark`). The generation is the mark's log index. */
  recordImage: 6,
  systemImage: 7,
} as const;
export type Kind = (typeof Kind)[keyof typeof Kind];

/** Group-wide records use this shard number and generation 0. */
export const GROUP_SHARD = 0xffff;

export const GroupKind = {
  /** The group record; empty name. */
  group: 1,
  /** name = shard u16. */
  shard: 2,
} as const;

assert(limits.shardCountMax <= 0xff00, 'shard numbers must not overlap the range reserved for the group');

export const EXPIRY_NAME_AT = 8;

export class KeySpace {
  readonly prefix: Uint8Array;
  /** Bytes before the name. */
  readonly nameAt: number;

  constructor(prefix: Uint8Array) {
    this.prefix = prefix;
    this.nameAt = prefix.length + 11;
  }

  /** Returns the key prefix of a generation. */
  copyHead(shard: number, generation: number): Uint8Array {
    return this.#head(this.nameAt - 1, shard, generation);
  }

  /** Returns the key prefix of one kind within a generation. */
  head(shard: number, generation: number, kind: number): Uint8Array {
    const head = this.#head(this.nameAt, shard, generation);
    head[this.nameAt - 1] = kind;
    return head;
  }

  #head(length: number, shard: number, generation: number): Uint8Array {
    const head = new Uint8Array(length);
    head.set(this.prefix, 0);
    const at = this.prefix.length;
    head[at] = shard >>> 8;
    head[at + 1] = shard;
    setOrdered(head, at + 2, generation);
    return head;
  }
}

/** Returns the exclusive upper bound of the keys under `head`, whose last byte is a kind. */
export function kindPrefixEnd(head: Uint8Array): Uint8Array {
  const end = head.slice();
  const last = end.length - 1;
  end[last] = (end[last] as number) + 1;
  return end;
}

export function keyUnder(head: Uint8Array, name: Uint8Array): Uint8Array {
  const key = new Uint8Array(head.length + name.length);
  key.set(head, 0);
  key.set(name, head.length);
  return key;
}

/** Key of a record's entry in the expiry index. */
export function expiryKey(head: Uint8Array, expiresAt: number, name: Uint8Array): Uint8Array {
  const key = new Uint8Array(head.length + EXPIRY_NAME_AT + name.length);
  key.set(head, 0);
  setOrdered(key, head.length, expiresAt);
  key.set(name, head.length + EXPIRY_NAME_AT);
  return key;
}
