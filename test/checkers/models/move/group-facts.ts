import { compareBytes, Reader, utf8Decode, viewOf, Writer, Xxh64 } from '@flotilla/base';
import { type DataGroup, GROUP_SHARD, readShardNames, ShardState, type ShardStatus } from '@flotilla/kv';
import type { CellStore } from './cell-store.ts';

/**
 * Decodes a group's stored state independently of the code that wrote it: items, revisions, the change index
 * and any inconsistencies.
 */

/** The shortest possible key prefix. */
export const PREFIX: Uint8Array = new Uint8Array([0x67]);
/** The only shard. */
export const SHARD = 0;

/** Key layout, big-endian: prefix · shard u16 · generation u64 · kind u8 · name. */
const GENERATION_AT = PREFIX.length + 2;
const KIND_AT = GENERATION_AT + 8;
const NAME_AT = KIND_AT + 1;
const KeyKind = { record: 1, row: 2, expiry: 3, change: 4 } as const;

/** Offset of the revision in a stored item, by kind. */
const REVISION_AT = { [KeyKind.record]: 1, [KeyKind.row]: 8 } as const;
const HASH_BYTES = 8;

interface Item {
  /** Kind and name, as in a cursor. */
  readonly id: string;
  /** A description for traces. */
  readonly label: string;
  readonly revision: number;
  readonly bytes: Uint8Array;
}

export interface GroupFacts {
  readonly state: ShardState;
  readonly status: ShardStatus | undefined;
  readonly lastStamp: number;
  /** Records and rows of the copy: served, frozen or staged. */
  readonly items: ReadonlyMap<string, Item>;
  /** Each item's highest revision in the open export's change index. */
  readonly indexed: ReadonlyMap<string, number>;
  /** Canonical bytes of `items`, for comparing whole copies. */
  readonly content: Uint8Array;
  /** The highest generation in use, including unreferenced ones. */
  readonly generationMax: number;
  /** Ranges that wait to be removed. */
  readonly releasedCount: number;
  /** True if no data remains under an unreferenced generation. */
  readonly isSwept: boolean;
  /** The first inconsistency, if any. */
  readonly fault: string | undefined;
}

function orderedAt(key: Uint8Array, at: number): number {
  const from = viewOf(key);
  return from.getUint32(at) * 0x1_0000_0000 + from.getUint32(at + 4);
}

function generationOf(key: Uint8Array): number {
  return orderedAt(key, GENERATION_AT);
}

function shardOf(key: Uint8Array): number {
  return (key[PREFIX.length] as number) * 256 + (key[PREFIX.length + 1] as number);
}

function itemId(kind: number, name: Uint8Array): string {
  return `${kind}${name.toHex()}`;
}

function itemLabel(kind: number, name: Uint8Array): string {
  // The model's session IDs differ in their last byte.
  return kind === KeyKind.row ? `the row of session ${name[name.length - 1]}` : utf8Decode(name);
}

interface Found {
  readonly items: Map<string, Item>;
  readonly indexed: Map<string, number>;
  readonly content: Uint8Array;
  readonly sums: { readonly records: bigint; readonly rows: bigint };
  readonly wrongHash: string | undefined;
}

const hasher = new Xxh64();
const TWO_64 = 1n << 64n;

/** Collects the data stored under the generations of the copy and of the change index. */
function collect(store: CellStore, copy: number, index: number): Found {
  const items = new Map<string, Item>();
  const indexed = new Map<string, number>();
  const content = new Writer(256);
  const sums = { records: 0n, rows: 0n };
  let wrongHash: string | undefined;
  store.keys.forEach((key, at) => {
    if (shardOf(key) !== SHARD) return;
    const generation = generationOf(key);
    const kind = key[KIND_AT] as number;
    const name = key.subarray(NAME_AT);
    const bytes = store.values[at] as Uint8Array;
    if (generation === index && kind === KeyKind.change) {
      // Names in the index: revision u64 · kind u8 · name of the item, so the highest revision comes last.
      indexed.set(itemId(name[8] as number, name.subarray(9)), orderedAt(key, NAME_AT));
    }
    if (generation !== copy || (kind !== KeyKind.record && kind !== KeyKind.row)) return;
    const label = itemLabel(kind, name);
    const from = new Reader(bytes, REVISION_AT[kind]);
    const id = itemId(kind, name);
    items.set(id, { id, label, revision: from.u53(), bytes });
    content.u8(kind);
    content.bytes16(name);
    content.bytes32(bytes);
    const hashAt = bytes.length - HASH_BYTES;
    const hash = new Writer(name.length + hashAt);
    hash.raw(name);
    hash.raw(bytes.subarray(0, hashAt));
    hasher.hash(hash.bytes.subarray(0, hash.length));
    const stored = new Reader(bytes, hashAt);
    if (stored.u32() !== hasher.low || stored.u32() !== hasher.high) wrongHash ??= label;
    const sum = (BigInt(hasher.high) << 32n) | BigInt(hasher.low);
    if (kind === KeyKind.record) sums.records = (sums.records + sum) % TWO_64;
    else sums.rows = (sums.rows + sum) % TWO_64;
  });
  return { items, indexed, content: content.finish(), sums, wrongHash };
}

/** Returns the generations that the shard record references and whether any others hold data. */
function generationsIn(store: CellStore): {
  copies: readonly number[];
  generationMax: number;
  isSwept: boolean;
} {
  let copies: readonly number[] = [];
  const found = new Set<number>();
  store.keys.forEach((key, at) => {
    if (shardOf(key) === SHARD) found.add(generationOf(key));
    // Of the group's own keys, those of kind 2 are shard records.
    else if (shardOf(key) === GROUP_SHARD && key[KIND_AT] === 2)
      copies = readShardNames(store.values[at] as Uint8Array).copies;
  });
  for (const { from } of store.released) if (shardOf(from) === SHARD) found.add(generationOf(from));
  const isSwept = [...found].every((generation) => copies.includes(generation));
  return { copies, generationMax: Math.max(0, ...copies, ...found), isSwept };
}

export function readFacts(group: DataGroup, store: CellStore): GroupFacts {
  const status = group.shard(SHARD);
  const { copies, generationMax, isSwept } = generationsIn(store);
  const hasCopy = status !== undefined && status.state !== ShardState.absent;
  const copy = hasCopy ? status.generation : 0;
  const index = copies.find((generation) => generation !== copy) ?? 0;
  const found = collect(store, copy, status?.openExport === undefined ? 0 : index);
  return {
    state: status?.state ?? ShardState.absent,
    status,
    lastStamp: group.lastStamp,
    items: found.items,
    indexed: found.indexed,
    content: found.content,
    generationMax,
    releasedCount: store.released.length,
    isSwept,
    fault: faultOf(status, found, group),
  };
}

function faultOf(status: ShardStatus | undefined, found: Found, group: DataGroup): string | undefined {
  if (status === undefined) return undefined;
  const { state, fence, moveId, openExport, staging } = status;
  if (found.wrongHash !== undefined) return `the item hash of ${found.wrongHash} does not match`;
  if (staging !== undefined && moveId <= fence) return `staging of move ${moveId} below fence ${fence}`;
  if ((staging !== undefined) !== (state === ShardState.importing)) return 'staging outside of Importing';
  if (openExport !== undefined) {
    const isOwn = state === ShardState.frozen && openExport.moveId === moveId;
    if (openExport.moveId <= fence && !isOwn)
      return `export of move ${openExport.moveId} below fence ${fence}`;
    if (state !== ShardState.serving && state !== ShardState.frozen)
      return 'an export is open on a shard that is neither Serving nor Frozen';
    for (const item of found.items.values()) {
      if (item.revision > openExport.r0 && found.indexed.get(item.id) !== item.revision) {
        return `the change index lacks the change to ${item.label} at revision ${item.revision}`;
      }
    }
  }
  const digests = group.digest(SHARD);
  if (digests === undefined) return undefined;
  const same = (sum: bigint, digest: { readonly hi: number; readonly lo: number }): boolean =>
    sum === ((BigInt(digest.hi) << 32n) | BigInt(digest.lo));
  if (!same(found.sums.records, digests.records)) return 'the record digest does not match the items';
  if (!same(found.sums.rows, digests.rows)) return 'the row digest does not match the items';
  return undefined;
}

/**
 * Checks the staging invariant: every copied item equals the source's, unless its current revision in the
 * source is above `pos`. Returns the violation, if any.
 */
export function stagingViolation(source: GroupFacts, target: GroupFacts): string | undefined {
  const staging = target.status?.staging;
  if (staging === undefined) return undefined;
  const cursor = staging.cursor;
  const isCopied = (id: string): boolean =>
    staging.isComplete || id < itemId(cursor[0] ?? 0, cursor.subarray(1));
  for (const item of source.items.values()) {
    if (!isCopied(item.id) || item.revision > staging.pos) continue;
    const staged = target.items.get(item.id);
    if (staged === undefined) return `${item.label} is missing in the copy up to revision ${staging.pos}`;
    if (compareBytes(staged.bytes, item.bytes) !== 0)
      return `${item.label} differs in the copy up to revision ${staging.pos}`;
  }
  for (const staged of target.items.values()) {
    if (!isCopied(staged.id)) return `${staged.label} is in the copy before its page`;
    // Deletions before r0 are no longer indexed, so this copy cannot complete and must restart.
    if ((source.status?.openExport?.r0 ?? 0) > staging.pos) continue;
    if (source.items.has(staged.id) || (source.indexed.get(staged.id) ?? 0) > staging.pos) continue;
    return `${staged.label} is deleted in the source but present in the copy up to revision ${staging.pos}`;
  }
  return undefined;
}
