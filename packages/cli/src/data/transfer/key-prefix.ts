import { limits } from '@flotilla/wire';
import { CommandFailure } from '../../framework/failure.ts';
import { isReceipt, movedKey } from './receipts.ts';
import type { LoadRecord } from './record.ts';
import { type Entries, mapRecords } from './source.ts';

/** Puts a prefix before the key of each record, or before its request ID. */
export function withPrefix(entries: Entries, prefix: Uint8Array): Entries {
  return mapRecords(entries, (record): LoadRecord => {
    const key = movedKey(record.key, 0, prefix, isReceipt(record.key));
    if (key.length <= limits.keyBytes) return { ...record, key };
    throw new CommandFailure(
      `with --prefix, the key has ${key.length} bytes: the limit is ${limits.keyBytes}`,
    );
  });
}
