/** Encodes the values of the LMDB log and state, which the product only reads. */
import { assert, type GroupName, must, viewOf, Writer } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import {
  batchKey,
  CHECKSUM_BYTES,
  groupKey,
  Kind,
  LOG_FORMAT_VERSION,
  sumOf,
} from '../../legacy/log/format.ts';
import type { LogTables } from '../../legacy/log/recovery.ts';
import { checksum, SUM_BYTES } from '../../legacy/state/state-format.ts';
import { writeHardState, writeReplica } from '../../replica-codec.ts';
import type { StoredLog } from '../../stored-log.ts';

const EPOCH = 1;

export function encodeState(hasher: Hasher, key: Uint8Array, value: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(SUM_BYTES + value.length);
  viewOf(bytes).setUint32(0, checksum(hasher, key, hasher.hash(value)) >>> 0, true);
  bytes.set(value, SUM_BYTES);
  return bytes;
}

export function putLog(hasher: Hasher, tables: LogTables, log: StoredLog): void {
  const { group, hardState } = log;
  const record = must(log.record, 'a replica record');
  const key = groupKey(group);
  const encode = (kind: Kind, body: (out: Writer) => void): Uint8Array => logValue(hasher, kind, group, body);
  const replica = encode(Kind.replica, (out) => {
    out.u32(EPOCH);
    writeReplica(out, record);
  });
  tables.replicas.put(key, replica);
  if (hardState !== undefined)
    tables.hardStates.put(
      key,
      encode(Kind.hardState, (out) => writeHardState(out, hardState)),
    );
  let [prevTerm, prevSum] = [record.start.term, 0];
  for (const { first, entries, damage } of log.runs()) {
    assert(damage === undefined, 'the log is intact');
    const batch = encode(Kind.batch, (out) => {
      out.u32(EPOCH);
      out.u53(first);
      out.u53(prevTerm);
      out.u32(prevSum);
      out.u32(entries.length);
      for (const entry of entries) {
        out.u53(entry.term);
        out.u8(entry.kind);
        out.bytes32(entry.data);
      }
    });
    tables.batches.put(batchKey(key, EPOCH, first).slice(), batch);
    [prevTerm, prevSum] = [must(entries.at(-1), 'an entry').term, sumOf(batch)];
  }
}

function logValue(hasher: Hasher, kind: Kind, group: GroupName, body: (out: Writer) => void): Uint8Array {
  const out = new Writer();
  out.reserve(CHECKSUM_BYTES);
  out.u8(LOG_FORMAT_VERSION);
  out.u8(kind);
  out.u32(group.gid);
  out.u53(group.incarnation);
  body(out);
  hasher.hash(out.bytes.subarray(CHECKSUM_BYTES, out.length));
  out.patchU32(0, hasher.low);
  out.patchU32(4, hasher.high);
  return out.take();
}
