import type { SlowCopy } from '@flotilla/client';

const limitTexts = {
  rate: 'the move rate: see flotilla policy',
  clients: 'client requests, which go first',
  'other-work': 'other background work',
  source: 'reading at the source, or the network',
  replication: 'the disks, CPUs or network of the group',
  receiver: 'the receiver or the network',
  'round-trip': 'the round trip between the stores',
} as const;

const kindTexts = { move: 'moves to', split: 'splits on', snapshot: 'snapshots from' } as const;

/** Says what limits the copies that are running. Stores with the same limit share a line. */
export function slowCopyLines(
  stores: readonly { readonly storeId: string; readonly slowCopies?: readonly SlowCopy[] | undefined }[],
): string[] {
  const found = new Map<string, SlowCopy & { readonly storeIds: string[] }>();
  for (const { storeId, slowCopies = [] } of stores) {
    for (const copy of slowCopies) {
      const name = `${copy.kind} ${copy.limit}`;
      found.set(name, { ...copy, storeIds: [...(found.get(name)?.storeIds ?? []), storeId] });
    }
  }
  return [...found.values()].map(
    ({ kind, limit, storeIds }) =>
      `${kindTexts[kind]} ${storeIds.join(', ')} are limited by ${limitTexts[limit]}`,
  );
}
