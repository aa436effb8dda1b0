import { compareBytes, DecodeError, EMPTY_BYTES, keyAfter, type Writer } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import {
  decodeRestoreCommand,
  encodeRestoreState,
  hasUpdates,
  ItemKind,
  limits,
  type RestoreCommand,
  RestorePhase,
  type RestoreState,
  RestoreStep,
  writeOk,
  writeRefused,
  writeWait,
} from '@flotilla/wire';
import { holdsKey } from '@flotilla/wire/internal/extent';
import { isStandbyStep, StandbyStep, standbyRequest, standbyState } from '@flotilla/wire/internal/standby';
import { supports } from '@flotilla/wire/internal/versions';
import type { JournalTable } from '../backup/journal-table.ts';
import { cursorAt } from '../items/cursor.ts';
import type { ItemWriter } from '../items/item-writer.ts';
import { RecordBatch } from '../items/record-batch.ts';
import { encodeRecord } from '../records/record-format.ts';
import type { RecordTable } from '../records/record-table.ts';
import type { Shard } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import type { StandbyApplier } from '../standby/applier.ts';
import type { SystemItems } from '../system/system-items.ts';
import { evaluateIntent } from '../transactions/counters.ts';
import { idOf, prepareIn } from '../transactions/transaction-table.ts';
import type { WatchTable } from '../watch/watch-table.ts';
import { type RestoreMarker, readMarker, writeMarker } from './marker.ts';
import { AGAIN, COPY_OPEN, MARKED, OUT_OF_ORDER, type Wait } from './waits.ts';

type Step<S> = Extract<RestoreCommand, { step: S }>;

/** The work of writing one item, apart from its bytes. */
const ITEM_WORK = 1024;

const batch = new RecordBatch();

export interface RestoreApplierOptions {
  readonly hasher: Hasher;
  readonly shards: ShardTable;
  readonly writer: ItemWriter;
  readonly records: RecordTable;
  readonly items: SystemItems;
  readonly watches: WatchTable;
  readonly journals: JournalTable;
  readonly standby: StandbyApplier;
  /** The group's current format. */
  readonly format: () => number;
}

/**
 * Applies the steps of a restore to a serving shard. A step that does not fit the shard's phase or backup changes
 * nothing; the client learns why from the state in the result.
 */
export class RestoreApplier {
  readonly #options: RestoreApplierOptions;
  #work = 0;

  constructor(options: RestoreApplierOptions) {
    this.#options = options;
  }

  /** Returns the work done, in bytes. */
  apply(shard: Shard, body: Uint8Array, out: Writer | undefined): number {
    this.#work = body.length;
    try {
      if (isStandbyStep(body) && supports(this.#options.format(), 'standby'))
        this.#applyStandby(shard, body, out);
      else this.#applyRestore(shard, body, out);
    } catch (error) {
      // Each step validates its input before it changes anything.
      if (!(error instanceof DecodeError)) throw error;
      if (out !== undefined) writeRefused(out, error.message);
    }
    return this.#work;
  }

  #applyRestore(shard: Shard, body: Uint8Array, out: Writer | undefined): void {
    const wait = this.#step(shard, decodeRestoreCommand(body));
    if (out === undefined) return;
    if (wait !== undefined) writeWait(out, wait.status, wait.retryAfterMs);
    else writeOk(out, shard.revision, encodeRestoreState(this.#stateOf(shard)));
  }

  #applyStandby(shard: Shard, body: Uint8Array, out: Writer | undefined): void {
    const { standby, format } = this.#options;
    if (body[0] === StandbyStep.reset && !supports(format(), 'resync'))
      throw new DecodeError(`unknown restore step ${StandbyStep.reset}`);
    const request = standbyRequest.decode(body);
    const wait = standby.apply(shard, request);
    this.#work += standby.replayed * ITEM_WORK;
    if (out === undefined) return;
    if (wait !== undefined) writeWait(out, wait.status, wait.retryAfterMs);
    else writeOk(out, shard.revision, standbyState.encode(standby.stateOf(shard, request)));
  }

  #stateOf(shard: Shard): RestoreState {
    const marker = readMarker(this.#options.items, shard);
    const records = shard.recordCount;
    if (marker === undefined)
      return { phase: RestorePhase.none, backupId: '', records, isWritten: !isEmpty(shard) };
    const { phase, backupId, digest } = marker;
    const isWritten = phase === RestorePhase.finished && !shard.records.equals(digest);
    return { phase, backupId, records, isWritten };
  }

  #step(shard: Shard, command: RestoreCommand): Wait | undefined {
    const { items } = this.#options;
    const marker = readMarker(items, shard);
    checkRole(shard, command);
    if (marker !== undefined && shard.restoring !== command.backupId) return undefined;
    if (command.step === RestoreStep.begin) return this.#begin(shard, command, marker);
    if (marker === undefined) return undefined;
    const isLoading = marker.phase === RestorePhase.loading;
    switch (command.step) {
      case RestoreStep.inspect:
        return undefined;
      case RestoreStep.cancel:
        if (isLoading && isEmpty(shard) && shard.revision === command.ifRevision)
          writeMarker(items, shard, undefined);
        return undefined;
      case RestoreStep.load:
        return isLoading ? this.#load(shard, command, marker) : undefined;
      case RestoreStep.seal:
        if (isLoading && shard.records.equals(command.digest))
          writeMarker(items, shard, { ...marker, phase: RestorePhase.sealed });
        return undefined;
      case RestoreStep.install:
        if (!isLoading) this.#install(shard, command, marker);
        return undefined;
      case RestoreStep.finish:
        if (!isLoading) writeMarker(items, shard, { ...marker, phase: RestorePhase.finished });
        return undefined;
    }
  }

  #begin(
    shard: Shard,
    { backupId, ifRevision, revisionFloor, timeFloor }: Step<typeof RestoreStep.begin>,
    marker: RestoreMarker | undefined,
  ): Wait | undefined {
    if (marker === undefined && (!isEmpty(shard) || shard.revision !== ifRevision)) return undefined;
    // Records with old versions would appear in the pages of a running backup.
    if (shard.mark !== undefined) return MARKED;
    this.#options.journals.close(shard);
    shard.revision = Math.max(shard.revision, revisionFloor);
    shard.timeFloor = Math.max(shard.timeFloor, timeFloor);
    const begun = marker ?? { phase: RestorePhase.loading, backupId, lastKey: EMPTY_BYTES };
    writeMarker(this.#options.items, shard, begun);
    // Restored records produce no events, so the watches of the empty shard must end.
    const removed = this.#options.watches.expire(shard, Number.POSITIVE_INFINITY, limits.timeEntryItems);
    this.#work += removed * ITEM_WORK;
    return shard.feeds === undefined ? undefined : AGAIN;
  }

  /**
   * Loads a chunk of records. Nothing expires during a restore, so the record count is the position. Records before
   * it are repeats.
   */
  #load(shard: Shard, command: Step<typeof RestoreStep.load>, marker: RestoreMarker): Wait | undefined {
    if (command.position > shard.recordCount) return OUT_OF_ORDER;
    const fresh = command.records.slice(shard.recordCount - command.position);
    if (fresh.length === 0) return undefined;
    // A move finds changes by their revision, so it would miss records with old versions.
    if (shard.openExport !== undefined) return COPY_OPEN;
    const { hasher, writer, items } = this.#options;
    let { lastKey } = marker;
    batch.clear();
    for (const { key, version, createVersion, expiresAt, value } of fresh) {
      if (compareBytes(key, lastKey) <= 0) throw new DecodeError('the records are not in key order');
      if (value === undefined) throw new DecodeError('a record has no value');
      if (createVersion === 0 || createVersion > version || version > shard.revision)
        throw new DecodeError(`a record has version ${version} and create version ${createVersion}`);
      this.#checkPlacement(shard, key);
      batch.add(key, encodeRecord(hasher, key, version, createVersion, expiresAt, EMPTY_BYTES, value));
      lastKey = key;
    }
    writer.insert(shard, batch.between(shard, cursorAfter(marker.lastKey), cursorAfter(lastKey)));
    this.#work += fresh.length * ITEM_WORK;
    writeMarker(items, shard, { ...marker, lastKey });
    return undefined;
  }

  /**
   * Installs the writes of a committed intent. Puts and deletes can be repeated, but increments cannot. Intents arrive
   * one at a time in the order of their IDs, so the marker's last ID reveals a repeat.
   */
  #install(shard: Shard, { intent, time }: Step<typeof RestoreStep.install>, marker: RestoreMarker): void {
    const { records, items, format } = this.#options;
    const { attempt, part } = prepareIn(intent, format());
    const hasIncrements = hasUpdates(part.writes);
    if (hasIncrements && !supports(format(), 'sharedCounters'))
      throw new DecodeError('an intent may only put and delete');
    if (part.writes.some(({ update }) => update === 'append'))
      throw new DecodeError('an intent cannot append');
    for (const { key } of part.writes) this.#checkPlacement(shard, key);
    if (hasIncrements && compareBytes(idOf(attempt), marker.lastIntent ?? EMPTY_BYTES) <= 0) return;
    const writes = evaluateIntent(records, shard, part)?.writes;
    if (writes === undefined) throw new DecodeError('the increments of an intent do not fit its records');
    if (hasIncrements) writeMarker(items, shard, { ...marker, lastIntent: idOf(attempt) });
    for (const { key, value, ttl, alignTo } of writes) {
      shard.advanceRevision();
      records.find(shard, key, time);
      this.#work += records.storedBytes + ITEM_WORK;
      if (value === undefined) records.remove();
      else records.write(records.expiryOf(ttl, alignTo), EMPTY_BYTES, value);
    }
  }

  #checkPlacement(shard: Shard, key: Uint8Array): void {
    const { shards, hasher } = this.#options;
    if (!holdsKey(shards.extentOf(shard), key, hasher))
      throw new DecodeError(`a key does not belong to shard ${shard.number}`);
  }
}

/** A standby loads its first point like a restore, but only a promotion opens it. */
function checkRole({ standby }: Shard, { step }: RestoreCommand): void {
  if (standby === undefined || standby.role === 'primary' || step === RestoreStep.inspect) return;
  if (standby.role === 'demoted') throw new DecodeError('the cluster is demoted: restore into a new cluster');
  if (step === RestoreStep.cancel || step === RestoreStep.install || step === RestoreStep.finish)
    throw new DecodeError('the cluster is a standby: open it with flotilla standby promote');
}

function cursorAfter(key: Uint8Array): Uint8Array {
  return cursorAt(ItemKind.record, keyAfter(key));
}

export function isEmpty({ recordCount, transactions }: Shard): boolean {
  return recordCount + (transactions?.intents.size ?? 0) + (transactions?.decisions.size ?? 0) === 0;
}
