import { assert, EMPTY_BYTES, NewerFormatError, Reader, type Writer } from '@flotilla/base';
import { CURSOR_BYTES_MAX, writeDigests } from '@flotilla/wire';
import { readMarkFields, writeMarkFields } from '../backup/mark.ts';
import { KeySpace } from '../records/keys.ts';
import { rangeSplit } from '../split/range-split.ts';
import type { Split } from '../split/split.ts';
import { Shard, ShardState } from './shard.ts';
import type { ShardCopy } from './shard-copy.ts';

/**
 * The stored record of a shard:
 *
 *   format u8 · state u8 · fence u53 · hint gid u32 · hint epoch u32, and unless Absent:
 *   move u53 · epoch u32 · generation u53 · revision u53 · time floor u53 · digests of records and rows ·
 *   records u53 · their bytes u53 · rows u53 · has export u8 · [move u53 · baseRevision u53 · index u53 · bytes u53], and
 *   while Importing: source gid u32 · its incarnation u53 · cursor bytes16 · is complete u8 · pos u53, or
 *   after a backup or during a split (format 2): attempt u53 · is marked u8 · [the fields of the mark], and
 *   during a split: upper shard u16 · generation u53 · [rule · extent] · cursor bytes16 · digests and counts of each half, as
 *   above · digest of the upper half's events
 *
 * A shard with cold values (format 3) has record format 2, in which cold bytes u53 follow each count of rows.
 */
const SHARD_FORMAT = 1;
const COLD_SHARD_FORMAT = 2;
/** Set in the number of the upper shard if a rule and an extent follow (format 5). */
const RANGE_BIT = 0x8000;

export function writeShard(out: Writer, shard: Shard): void {
  shard.check();
  const hasCold = shard.coldBytes > 0;
  out.u8(hasCold ? COLD_SHARD_FORMAT : SHARD_FORMAT);
  out.u8(shard.state);
  out.u53(shard.fence);
  out.u32(shard.hintGid);
  out.u32(shard.hintEpoch);
  if (shard.state === ShardState.absent) return;
  out.u53(shard.moveId);
  out.u32(shard.epoch);
  out.u53(shard.generation);
  out.u53(shard.revision);
  out.u53(shard.timeFloor);
  writeTotals(out, shard, hasCold);
  const open = shard.openExport;
  out.bool(open !== undefined);
  if (open !== undefined) {
    out.u53(open.moveId);
    out.u53(open.baseRevision);
    out.u53(open.index);
    out.u53(open.bytes);
  }
  if (shard.backupAttempt > 0 || shard.split !== undefined) {
    out.u53(shard.backupAttempt);
    out.bool(shard.mark !== undefined);
    if (shard.mark !== undefined) writeMarkFields(out, shard.mark.fields);
    if (shard.split !== undefined) writeOpenSplit(out, shard.split, hasCold);
  }
  const { staging } = shard;
  if (staging === undefined) return;
  out.u32(staging.sourceGid);
  out.u53(staging.sourceIncarnation);
  out.bytes16(staging.cursor);
  out.bool(staging.isComplete);
  out.u53(staging.pos);
}

/** Fills a newly constructed shard from its stored record. */
export function readShard(bytes: Uint8Array, shard: Shard): void {
  const from = new Reader(bytes);
  const format = from.u8();
  const hasCold = format === COLD_SHARD_FORMAT;
  if (format !== SHARD_FORMAT && !hasCold) {
    throw new NewerFormatError(
      `the record of shard ${shard.number} has format ${format} and needs a newer version of Flotilla`,
      { format },
    );
  }
  const state = from.u8();
  assert(state <= ShardState.frozen, () => `stored shard ${shard.number} is in state ${state}`);
  shard.state = state as ShardState;
  shard.fence = from.u53();
  shard.hintGid = from.u32();
  shard.hintEpoch = from.u32();
  if (shard.state !== ShardState.absent) readCopy(from, shard, hasCold);
  from.expectEnd();
  shard.check();
}

function readCopy(from: Reader, shard: Shard, hasCold: boolean): void {
  shard.moveId = from.u53();
  shard.epoch = from.u32();
  shard.useGeneration(from.u53());
  shard.revision = from.u53();
  shard.timeFloor = from.u53();
  readTotals(from, shard, hasCold);
  if (from.bool()) shard.setExport(from.u53(), from.u53(), from.u53(), from.u53());
  if (shard.state !== ShardState.importing) {
    if (from.remaining === 0) return;
    shard.backupAttempt = from.u53();
    if (from.bool()) shard.setMark(readMarkFields(from));
    if (from.remaining > 0) readOpenSplit(from, shard, hasCold);
    return;
  }
  shard.staging = {
    sourceGid: from.u32(),
    sourceIncarnation: from.u53(),
    cursor: from.bytes16(CURSOR_BYTES_MAX).slice(),
    isComplete: from.bool(),
    pos: from.u53(),
  };
}

function writeTotals(out: Writer, shard: ShardCopy, hasCold: boolean): void {
  writeDigests(out, shard);
  out.u53(shard.recordCount);
  out.u53(shard.recordBytes);
  out.u53(shard.rowCount);
  if (hasCold) out.u53(shard.coldBytes);
}

function readTotals(from: Reader, shard: ShardCopy, hasCold: boolean): void {
  for (const sum of [shard.records, shard.rows]) {
    sum.hi = from.u32();
    sum.lo = from.u32();
  }
  shard.recordCount = from.u53();
  shard.recordBytes = from.u53();
  shard.rowCount = from.u53();
  if (hasCold) shard.coldBytes = from.u53();
}

function writeOpenSplit(
  out: Writer,
  { lower, upper, range, cursor, upperEvents }: Split,
  hasCold: boolean,
): void {
  out.u16(range === undefined ? upper.number : upper.number | RANGE_BIT);
  out.u53(upper.generation);
  if (range !== undefined) rangeSplit.write(out, range);
  out.bytes16(cursor);
  writeTotals(out, lower, hasCold);
  writeTotals(out, upper, hasCold);
  out.u32(upperEvents.hi);
  out.u32(upperEvents.lo);
}

function readOpenSplit(from: Reader, shard: Shard, hasCold: boolean): void {
  const upper = from.u16();
  const generation = from.u53();
  const range = (upper & RANGE_BIT) === 0 ? undefined : rangeSplit.read(from);
  const split = shard.openSplit(upper & ~RANGE_BIT, generation, range);
  split.cursor = from.bytes16(CURSOR_BYTES_MAX).slice();
  readTotals(from, split.lower, hasCold);
  readTotals(from, split.upper, hasCold);
  split.upperEvents.add(from.u32(), from.u32());
}

/** The generations that a stored shard record references, for tools that compare replicas. */
export interface ShardNames {
  /** Referenced generations. Each replica deletes the others on its own schedule. */
  readonly copies: readonly number[];
  /** Generation of the serving or frozen copy, which is complete at `revision`. */
  readonly content: number | undefined;
  readonly revision: number;
}

export function readShardNames(record: Uint8Array): ShardNames {
  const shard = new Shard(0, new KeySpace(EMPTY_BYTES));
  readShard(record, shard);
  const isComplete = shard.state === ShardState.serving || shard.state === ShardState.frozen;
  return {
    copies: shard.named,
    content: isComplete ? shard.generation : undefined,
    revision: shard.revision,
  };
}
