import { equalBytes } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { RECEIPT_PREFIX } from '@flotilla/wire/internal/placed-ranges';
import { CommandFailure } from '../../framework/failure.ts';
import { printable } from '../../framework/text/bytes.ts';
import { ReceiptSummary, type RequestDigests } from './receipt-summary.ts';
import { isReceipt } from './receipts.ts';

/**
 * The rule that `load` and `restore --prefix` apply before their first write. A receipt does not name the keys of its request, so
 * any request that the source lacks can have changed any key, and only the operator can decide.
 */

interface Copy {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  /** The ID of the source's cluster. */
  readonly cluster: string;
  readonly requests: RequestDigests;
  /** Whether the command overwrites or deletes existing keys. */
  readonly replaces: boolean;
  /** The other choice, if the IDs that start with the prefix differ. */
  readonly advice: string;
}

const KEEP =
  'To continue, add --keep-request-ids: requests that only one side has applied are then not repeated, so any of their changes that these keys lack stay lost';

export async function checkReceipts(database: Db, copy: Copy, signal: AbortSignal): Promise<void> {
  const { from, to, requests } = copy;
  if (isReceipt(to)) return;
  const live = new ReceiptSummary(to);
  const scope = await live.readableScope(database, { signal });
  await live.read(scope, (range) => database.scan({ ...range, signal }));
  const hasKeys = (await database.count({ prefix: to, limit: 1, signal })) > 0;
  const name = `"${printable(to, false)}"`;
  // An unused prefix receives the keys together with their receipts.
  if (live.digests.own !== requests.own && (live.hasOwn || hasKeys))
    throw new CommandFailure(
      `the source and the cluster differ in the request IDs of ${name}. ${KEEP}. ${copy.advice}`,
    );
  const putsBack = copy.cluster === database.clusterId && equalBytes(from, to);
  if (!putsBack && !(copy.replaces && hasKeys)) return;
  if (scope !== RECEIPT_PREFIX)
    throw new CommandFailure(
      `the source and the cluster may differ in the request IDs, which this user may not all read. ${KEEP}`,
    );
  // After a copy to another prefix, the IDs of the source are the others.
  if (live.others !== '0' && ![live.digests.all, live.others].includes(requests.all))
    throw new CommandFailure(
      `the source and the cluster differ in the request IDs, and any request can have changed keys of ${name}. ${KEEP}`,
    );
}
