import { concatBytes, DecodeError, keyAfter, Writer } from '@flotilla/base';
import { RecordCursor, type SortedRecords } from '@flotilla/ports';
import { SUFFIX_BYTES_MAX } from '../replica/layout.ts';

/**
 * Joins the received and the reused items of a chunk, to be staged under `prefix` from the key `from` on. Throws
 * `DecodeError` unless all are well formed and continue the snapshot in key order.
 */
export function stagedChunk(
  prefix: Uint8Array,
  from: Uint8Array,
  received: Uint8Array,
  reused: Uint8Array,
): SortedRecords {
  const records = reused.length === 0 ? received : merged(received, reused);
  const item = new RecordCursor(records);
  if (!item.next()) return { prefix, from, to: from, records };
  let isOrdered = item.compareTo(from, prefix.length, from.length - prefix.length) >= 0;
  for (;;) {
    const { suffixAt, suffixLength } = item;
    if (suffixLength === 0 || suffixLength > SUFFIX_BYTES_MAX)
      throw new DecodeError(`a key of ${suffixLength} bytes (limit ${SUFFIX_BYTES_MAX})`);
    if (!isOrdered) throw new DecodeError('the keys are out of order');
    if (!item.next()) return { prefix, from, to: keyAfter(concatBytes(prefix, item.suffix())), records };
    isOrdered = item.compareTo(records, suffixAt, suffixLength) > 0;
  }
}

function merged(left: Uint8Array, right: Uint8Array): Uint8Array {
  const out = new Writer(left.length + right.length);
  const other = new RecordCursor(right);
  let hasOther = other.next();
  let copied = 0;
  for (const item = new RecordCursor(left); item.next();) {
    while (hasOther && item.compareTo(right, other.suffixAt, other.suffixLength) > 0) hasOther = other.next();
    const below = hasOther ? other.start : right.length;
    out.raw(right.subarray(copied, below));
    out.raw(left.subarray(item.start, item.end));
    copied = below;
  }
  out.raw(right.subarray(copied));
  return out.take();
}
