import { isCatalog } from '@flotilla/client/internal/collection-keys';
import { CommandFailure } from '../../framework/failure.ts';
import { isMarkerRecord, QUEUE_CHOICE, skipReason } from './copy-rules.ts';
import { shown } from './fields.ts';
import { isReceipt } from './receipts.ts';
import type { LoadRecord } from './record.ts';
import { type Entries, mapRecords } from './source.ts';

/** What `load` does with the records of queues, locks, request IDs and catalogs. */

export function withClientRecords(entries: Entries, queues: 'copy' | 'skip' | 'refuse'): Entries {
  const includes = (queue: Uint8Array): boolean => {
    if (queues !== 'refuse') return queues === 'copy';
    throw new CommandFailure(
      `keys would be reset beside the work queue ${shown(Buffer.from(queue).toString())}. ${QUEUE_CHOICE}`,
    );
  };
  return mapRecords(entries, (record): LoadRecord => {
    const { key, ttl, expiresAt } = record;
    // Without its receipt, a request would apply again to the copied keys. A receipt in the cluster has decided its request.
    if (isReceipt(key)) return { ...record, ifAbsent: true };
    // The partitions in the cluster rely on its catalog.
    if (isCatalog(key, record.value)) return { ...record, ifAbsent: true };
    const skipped =
      skipReason(key, (ttl ?? expiresAt) !== undefined, includes) ??
      (queues === 'copy' && isMarkerRecord(key) ? 'locks' : undefined);
    return skipped === undefined ? record : { ...record, skipped };
  });
}
