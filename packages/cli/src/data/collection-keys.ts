import { type HexOption, keyOf } from '../framework/data-arguments.ts';
import { CommandFailure } from '../framework/failure.ts';
import { printable } from '../framework/text/bytes.ts';

/** Refuses the write of a single key that belongs to a collection. Like the client, the rule is loaded only when it is needed. */
export async function refuseCollectionKey(key: Uint8Array | string): Promise<void> {
  const bytes = Buffer.from(key);
  if (!bytes.includes('collection/')) return;
  const { isCollectionKey } = await import('@flotilla/client/internal/collection-keys');
  if (!isCollectionKey(bytes)) return;
  throw new CommandFailure(
    `nothing was changed, because "${printable(bytes)}" belongs to a collection, whose records and index entries change together: use db.collection, or flotilla collection`,
  );
}

export async function writableKeyOf(text: string, options: HexOption): Promise<Uint8Array> {
  const key = keyOf(text, options);
  await refuseCollectionKey(key);
  return key;
}
