import { ConflictError, type Db } from '@flotilla/client';

/** Adds guests to an evening's list while seats remain. The list is one JSON value. */

/** An unguarded read-modify-write. It passes every test that does not call it concurrently. */
export async function inviteCarelessly(
  db: Db,
  evening: string,
  guest: string,
  seats: number,
): Promise<boolean> {
  const lists = db.json<string[]>('guests/');
  const guests = (await lists.get(evening))?.value ?? [];
  if (guests.length >= seats) return false;
  await lists.put(evening, [...guests, guest]);
  return true;
}

/** The fix: the write is conditional on the version that was read, and a conflict causes a retry. */
export async function invite(db: Db, evening: string, guest: string, seats: number): Promise<boolean> {
  const lists = db.json<string[]>('guests/');
  for (;;) {
    const record = await lists.get(evening);
    const guests = record?.value ?? [];
    if (guests.length >= seats) return false;
    try {
      await lists.put(evening, [...guests, guest], { ifVersion: record?.version ?? 0 });
      return true;
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error;
    }
  }
}
