import { EMPTY_BYTES, startsWithBytes } from '@flotilla/base';
import { type StateStore, scanPage } from '@flotilla/ports';
import { type Digest, ItemKind, type TierRule, tierLimits, tierRuleFinder } from '@flotilla/wire';
import type { GroupRecord } from '../group/group-record.ts';
import { cursorAt } from '../items/cursor.ts';
import { scanItems } from '../items/item-scan.ts';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import {
  isCold,
  isExpired,
  recordExpiresAt,
  recordValue,
  recordValueBytes,
  recordVersion,
} from '../records/record-format.ts';
import { type Shard, ShardState } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import { payloadOf, SystemItemType } from '../system/system-format.ts';
import type { SystemItems } from '../system/system-items.ts';
import { eventKey, eventStub } from '../watch/history.ts';
import { versionsByTime } from './age-samples.ts';
import { type ColdValue, coldValueOf, itemHashOf } from './stub.ts';
import type { WantedValues } from './wanted-values.ts';

/** The work of visiting one item, apart from its bytes. */
const ITEM_WEIGHT = 64;
/** A record that expires within this time is not worth an upload. */
const LIFE_MS_MIN = 3_600_000;

interface SliceRequest {
  readonly shard: number;
  /** Empty for the first slice. */
  readonly cursor: Uint8Array;
  /** A slice visits at least one item, and no further one after this many stored bytes. */
  readonly bytesMax: number;
}

export interface Candidate {
  readonly key: Uint8Array;
  readonly hash: Digest;
  readonly value: Uint8Array;
}

interface CandidateSlice {
  /** At most as many as one entry may name. */
  readonly candidates: readonly Candidate[];
  /** Undefined after the last slice. */
  readonly next: Uint8Array | undefined;
}

export interface Reference extends ColdValue {
  /** The stub is the previous value in a watch event. It cannot be recalled or relocated, and ends with the event. */
  readonly isEvent: boolean;
}

export interface ReferenceSlice {
  /** At most as many as one entry may name. */
  readonly references: readonly Reference[];
  readonly next: Uint8Array | undefined;
  /** False during a move or a backup, whose copies may have other references. Collection must then repeat the slice later. */
  readonly isConclusive: boolean;
  /** The shard's log time. The slice says nothing about an object with a later deadline. */
  readonly time: number;
  /** Must be the shard's depth in the map from which a collection has its list of shards. */
  readonly depth: number;
  /** Must not decrease from one slice of a shard to the next, because a stub can pass from a record to an event. */
  readonly revision: number;
}

/** Scans the applied state for values to offload, and for references to objects. All methods return undefined unless the shard serves. */
export class TierReader {
  readonly #store: StateStore;
  readonly #group: GroupRecord;
  readonly #shards: ShardTable;
  readonly #items: SystemItems;
  readonly #wanted: WantedValues;

  constructor(
    store: StateStore,
    group: GroupRecord,
    shards: ShardTable,
    items: SystemItems,
    wanted: WantedValues,
  ) {
    this.#store = store;
    this.#group = group;
    this.#shards = shards;
    this.#items = items;
    this.#wanted = wanted;
  }

  /** Lists the local values that the rules allow to be offloaded at log time `now`. Also undefined during a move or a restore. */
  candidates(request: SliceRequest, rules: readonly TierRule[], now: number): CandidateSlice | undefined {
    const shard = this.#serving(request.shard);
    if (shard === undefined || shard.openExport !== undefined || shard.restoring !== undefined)
      return undefined;
    const ruleOf = tierRuleFinder(rules);
    const versionAt = versionsByTime(this.#items, shard);
    const head = shard.recordHead;
    const candidates: Candidate[] = [];
    const admit = sliceBudget(request, candidates);
    const take = (storedKey: Uint8Array, record: Uint8Array): boolean => {
      const key = storedKey.subarray(head.length);
      if (!admit(key, record)) return false;
      if (isCold(record) || recordValueBytes(record) < tierLimits.valueBytesMin) return true;
      const afterMs = ruleOf(key)?.afterMs;
      if (afterMs === undefined || recordVersion(record) > versionAt(now - afterMs)) return true;
      if (isExpired(recordExpiresAt(record), now + LIFE_MS_MIN)) return true;
      if (this.#wanted.isAwaited(key, record, now)) return true;
      const value = new Uint8Array(recordValue(record));
      candidates.push({ key: new Uint8Array(key), hash: itemHashOf(record), value });
      return true;
    };
    const next = scanPage(this.#store, keyUnder(head, request.cursor), kindPrefixEnd(head), take, {
      isBulk: true,
    });
    return { candidates, next: next?.subarray(head.length) };
  }

  /** Adds up the cold values whose keys start with the prefix. */
  coldBytesUnder(
    request: SliceRequest,
    prefix: Uint8Array,
  ): { readonly coldBytes: number; readonly next: Uint8Array | undefined } | undefined {
    const shard = this.#serving(request.shard);
    if (shard === undefined) return undefined;
    const head = shard.recordHead;
    const admit = sliceBudget(request, []);
    let coldBytes = 0;
    const take = (storedKey: Uint8Array, record: Uint8Array): boolean => {
      const key = storedKey.subarray(head.length);
      if (shard.coldBytes === 0 || !startsWithBytes(key, prefix) || !admit(key, record)) return false;
      if (isCold(record)) coldBytes += recordValueBytes(record);
      return true;
    };
    const from = keyUnder(head, request.cursor.length === 0 ? prefix : request.cursor);
    const next = scanPage(this.#store, from, kindPrefixEnd(head), take, { isBulk: true })?.subarray(
      head.length,
    );
    const hasMore = shard.coldBytes > 0 && next !== undefined && startsWithBytes(next, prefix);
    return { coldBytes, next: hasMore ? next : undefined };
  }

  /** Lists the stubs of records, including expired ones, and then those of events. The slice also ends once it reaches `limits`. */
  references(
    request: SliceRequest,
    limits?: { readonly valuesMax: number; readonly coldBytesMax: number },
  ): ReferenceSlice | undefined {
    const shard = this.#serving(request.shard);
    if (shard === undefined) return undefined;
    const references: Reference[] = [];
    const admit = sliceBudget(request, references);
    const skipsRecords = shard.coldBytes === 0 && (request.cursor[0] ?? 0) < ItemKind.system;
    const cursor = skipsRecords ? cursorAt(ItemKind.system, EMPTY_BYTES) : request.cursor;
    let coldBytes = 0;
    const add = (value: ColdValue, isEvent: boolean): void => {
      references.push({ ...value, isEvent });
      coldBytes += value.length;
    };
    const next = scanItems(this.#store, shard, cursor, (kind, name, stored) => {
      if (limits !== undefined && (references.length >= limits.valuesMax || coldBytes >= limits.coldBytesMax))
        return false;
      if (!admit(name, stored)) return false;
      if (kind === ItemKind.record && isCold(stored)) {
        add(coldValueOf(name, stored), false);
      } else if (kind === ItemKind.system && name[0] === SystemItemType.event) {
        const payload = payloadOf(stored);
        const stub = eventStub(payload);
        if (stub !== undefined) add(coldValueOf(eventKey(payload), stub), true);
      }
      return true;
    });
    const { openExport, mark, depth, revision } = shard;
    const isConclusive = openExport === undefined && mark === undefined;
    return { references, next, isConclusive, time: this.#group.timeOf(shard), depth, revision };
  }

  #serving(number: number): Shard | undefined {
    const shard = this.#shards.get(number);
    return shard?.state === ShardState.serving ? shard : undefined;
  }
}

/** Returns a function that counts an item, or returns false if the slice is full. */
function sliceBudget(
  { bytesMax }: SliceRequest,
  results: readonly unknown[],
): (name: Uint8Array, stored: Uint8Array) => boolean {
  let weight = 0;
  return (name, stored) => {
    if (weight > 0 && (weight >= bytesMax || results.length === tierLimits.entryValues)) return false;
    weight += name.length + stored.length + ITEM_WEIGHT;
    return true;
  };
}
