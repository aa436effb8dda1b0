import type { Db, JsonView } from '@flotilla/client';
import { z } from 'zod';

/** Typed views, quoted in docs/guide/typed-views.md. */

const User = z.object({ name: z.string().min(1), visits: z.int().default(0) });

export async function visit(db: Db, id: string, name: string): Promise<number> {
  const users = db.json('users/', { schema: User });
  return users.transaction(async (tx) => {
    const user = (await tx.get(id))?.value;
    const visits = (user?.visits ?? 0) + 1;
    tx.put(id, { ...user, name, visits }); // InvalidValueError if the name is empty
    return visits;
  });
}

export function rename(db: Db, id: string, name: string): Promise<void> {
  const names = db.json<string>('names/');
  const history = db.json<string[]>('former-names/');
  return db.transaction(async (tx) => {
    const [current, former] = await Promise.all([names.in(tx).get(id), history.in(tx).get(id)]);
    if (current !== undefined) history.in(tx).put(id, [...(former?.value ?? []), current.value]);
    names.in(tx).put(id, name);
  });
}

export async function logUsers(users: JsonView<{ name: string }>, signal: AbortSignal): Promise<void> {
  for await (const event of users.watch({ signal })) {
    if (event.type === 'put') console.log(event.key, 'is', event.value.name);
    else if (event.type === 'delete') console.log(event.key, 'was deleted');
    else console.warn(event.error.message);
  }
}
