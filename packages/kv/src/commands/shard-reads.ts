import { compareBytes, EMPTY_BYTES, type Writer } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import {
  beginPage,
  endPage,
  limits,
  type Read,
  ReadKind,
  Status,
  writeGap,
  writePageRecord,
  writeRecord,
  writeRefused,
  writeStatus,
} from '@flotilla/wire';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import {
  isExpired,
  type RecordTable,
  recordCreateVersion,
  recordExpiresAt,
  recordValue,
  recordVersion,
} from '../records/record-table.ts';
import type { Shard } from '../shards/shard.ts';

/** Overhead of a record in a page, excluding key and value. */
const PAGE_RECORD_BYTES = 22;

/** Maximum expired records that one scan skips: a few milliseconds of work. */
const EXPIRED_MAX = 4_096;
/** Maximum bytes of expired records skipped. At least one record is skipped, so that scans make progress. */
const EXPIRED_BYTES_MAX = 4_194_304;

/**
 * Executes a read on a serving shard at shard time `now`. Remaining TTLs are counted from `clockMs`, because
 * the time of an idle shard stands still.
 */
export function executeRead(
  store: StateStore,
  records: RecordTable,
  shard: Shard,
  read: Read,
  now: number,
  clockMs: number,
  out: Writer,
): void {
  if (read.kind === ReadKind.get) executeGet(records, shard, read, now, out);
  else if (read.kind >= ReadKind.scan && read.kind <= ReadKind.scanWithTtl)
    executeScan(store, shard, read, now, clockMs, out);
  else writeRefused(out, `a read of kind ${read.kind}`);
}

function executeGet(records: RecordTable, shard: Shard, read: Read, now: number, out: Writer): void {
  if (read.key.length === 0 || read.key.length > limits.keyBytes) {
    writeRefused(out, `a key of ${read.key.length} bytes (1 to ${limits.keyBytes} are allowed)`);
    return;
  }
  records.find(shard, read.key, now);
  if (records.version === 0) writeStatus(out, Status.absent);
  else writeRecord(out, records.version, records.createVersion, records.value());
}

/**
 * A page ends before the first visible record that would exceed a limit; the first record always fits. A scan
 * that finds only a long run of expired records returns the position reached, to avoid blocking the event
 * loop.
 */
function executeScan(
  store: StateStore,
  shard: Shard,
  read: Read,
  now: number,
  clockMs: number,
  out: Writer,
): void {
  const head = shard.recordHead;
  const from = keyUnder(head, read.key);
  const to = read.hasEnd ? keyUnder(head, read.to) : kindPrefixEnd(head);
  // 0 means that the caller has no limit of its own.
  const countMax = read.limit === 0 ? limits.scanPageRecords : Math.min(read.limit, limits.scanPageRecords);
  const bytesMax = read.bytesMax === 0 ? limits.scanPageBytes : Math.min(read.bytesMax, limits.scanPageBytes);
  const begin = out.length;
  const withTtl = read.kind !== ReadKind.scan;
  const countAt = beginPage(out, withTtl);
  let expiredLeft = EXPIRED_MAX;
  let expiredBytes = 0;
  let gapEnd: Uint8Array | undefined;
  let count = 0;
  let bytes = 0;
  let more = false;
  if (compareBytes(from, to) < 0) {
    store.scan(
      from,
      to,
      (key, record) => {
        const expiresAt = recordExpiresAt(record);
        if (isExpired(expiresAt, now)) {
          if (expiredLeft-- > 0 && expiredBytes < EXPIRED_BYTES_MAX) {
            expiredBytes += record.length;
            return true;
          }
          if (count > 0) more = true;
          else gapEnd = key.slice(head.length);
          return false;
        }
        const value = recordValue(record);
        // Omitted values count too: the limit also bounds the bytes read.
        const size = PAGE_RECORD_BYTES + key.length - head.length + value.length;
        if (count === countMax || (count > 0 && bytes + size > bytesMax)) {
          more = true;
          return false;
        }
        writePageRecord(
          out,
          key.subarray(head.length),
          recordVersion(record),
          recordCreateVersion(record),
          read.kind === ReadKind.scanKeys ? EMPTY_BYTES : value,
        );
        if (withTtl) out.u53(expiresAt === 0 ? 0 : Math.max(1, expiresAt - Math.max(now, clockMs)));
        count++;
        bytes += size;
        return true;
      },
      { reverse: read.reverse },
    );
  }
  if (gapEnd === undefined) {
    endPage(out, countAt, count, more);
  } else {
    out.length = begin;
    writeGap(out, gapEnd);
  }
}
