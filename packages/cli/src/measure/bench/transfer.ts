import type { Db } from '@flotilla/client';

/** Moves one unit between two accounts. Balances may become negative, so that every transaction writes. */
export function transfer(db: Pick<Db, 'transaction'>, from: Uint8Array, to: Uint8Array): Promise<void> {
  return db.transaction(async (tx) => {
    const [source, target] = await tx.getMany([from, to]);
    tx.put(from, `${Number(source?.text() ?? 0) - 1}`);
    tx.put(to, `${Number(target?.text() ?? 0) + 1}`);
  });
}
