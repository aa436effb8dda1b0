import { ConflictError, type Db } from '@flotilla/client';

/** Adds guests to an evening's list while seats remain. The list is one JSON value. */

function guestsOf(text: string | undefined): string[] {
  return text === undefined ? [] : (JSON.parse(text) as string[]);
}

/** An unguarded read-modify-write. It passes every test that does not call it concurrently. */
export async function inviteCarelessly(
  db: Db,
  evening: string,
  guest: string,
  seats: number,
): Promise<boolean> {
  const guests = guestsOf((await db.get(evening))?.text());
  if (guests.length >= seats) return false;
  await db.put(evening, JSON.stringify([...guests, guest]));
  return true;
}

/** The fix: the write is conditional on the version that was read, and a conflict causes a retry. */
export async function invite(db: Db, evening: string, guest: string, seats: number): Promise<boolean> {
  for (;;) {
    const record = await db.get(evening);
    const guests = guestsOf(record?.text());
    if (guests.length >= seats) return false;
    try {
      await db.put(evening, JSON.stringify([...guests, guest]), { ifVersion: record?.version ?? 0 });
      return true;
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error;
    }
  }
}
