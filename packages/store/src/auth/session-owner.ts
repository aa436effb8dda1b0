import { putU32, u32At } from '@flotilla/base';
import { SESSION_BYTES, SESSION_USER_AT } from '@flotilla/wire';
import type { Rights } from './rights.ts';

/** Marks a new session in place. It is empty if the store issues none. */
export function assignSession(session: Uint8Array, { user }: Rights): Uint8Array {
  if (session.length > 0) putU32(session, SESSION_USER_AT, user?.id ?? 0);
  return session;
}

export function ownsSession({ user }: Rights, session: Uint8Array): boolean {
  return session.length === SESSION_BYTES && u32At(session, SESSION_USER_AT) === user?.id;
}
