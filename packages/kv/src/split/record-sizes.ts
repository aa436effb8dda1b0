import { type StateView, scanPage } from '@flotilla/ports';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import { isCold, recordCreateVersion, recordValueBytes } from '../records/record-format.ts';
import type { ShardCopy } from '../shards/shard-copy.ts';

/** The work of visiting one record, apart from its bytes. */
const RECORD_WEIGHT = 64;

/**
 * Visits the keys from `from` on, with the share of each in `localBytesOf`, until `visit` returns false. A key is valid only
 * during its call. Returns the key at which to continue if the scan has ended because of `bytesMax`.
 */
export function scanRecordSizes(
  view: StateView,
  { recordHead }: ShardCopy,
  from: Uint8Array,
  bytesMax: number,
  visit: (key: Uint8Array, bytes: number, createVersion: number) => boolean,
): Uint8Array | undefined {
  let weight = 0;
  let wantsMore = true;
  const take = (storedKey: Uint8Array, record: Uint8Array): boolean => {
    if (weight >= bytesMax) return false;
    const key = storedKey.subarray(recordHead.length);
    weight += key.length + record.length + RECORD_WEIGHT;
    wantsMore = visit(
      key,
      key.length + (isCold(record) ? 0 : recordValueBytes(record)),
      recordCreateVersion(record),
    );
    return wantsMore;
  };
  const next = scanPage(view, keyUnder(recordHead, from), kindPrefixEnd(recordHead), take, { isBulk: true });
  return wantsMore ? next?.subarray(recordHead.length) : undefined;
}
