import { putU32, u32At } from '@flotilla/base';
import { SESSION_BYTES } from '@flotilla/wire';
import type { Rights } from './rights.ts';

/** A session ID ends with the ID of its user, so knowing another user's session gives no access to it. */
const OWNER_AT = SESSION_BYTES - 4;

/** Marks a new session in place. It is empty if the store issues none. */
export function assignSession(session: Uint8Array, { user }: Rights): Uint8Array {
  if (user !== undefined && session.length > 0) putU32(session, OWNER_AT, user.id);
  return session;
}

export function ownsSession({ user }: Rights, session: Uint8Array): boolean {
  return u32At(session, OWNER_AT) === user?.id;
}
