import { DecodeError, type StoreId, UsageError } from '@flotilla/base';
import type { ControlCodec, ControlValue } from '@flotilla/ports';
import type { AdminFailure, AdminReply } from '@flotilla/wire';

export type Respond = (reply: AdminReply) => void;

export type ControlObject = { readonly [key: string]: ControlValue };

export function failure(code: string, message: string, retry: AdminFailure['retry'] = 'never'): AdminFailure {
  return { ok: false, code, message, retry };
}

/** Wraps an admin result. Results are plain data, which the compiler cannot infer from their types. */
export function success(result: object): AdminReply {
  return { ok: true, result: result as ControlValue };
}

export function objectOf(value: ControlValue): ControlObject {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array || Array.isArray(value)) {
    throw new DecodeError('a request between stores must be an object');
  }
  return value as ControlObject;
}

/**
 * Encodes an admin reply. An oversized response is a bug, but it becomes an error reply instead of crashing the
 * store.
 */
export function encodeReply(codec: ControlCodec, reply: AdminReply): Uint8Array {
  try {
    return codec.encode({ ...reply });
  } catch (cause) {
    if (!(cause instanceof UsageError)) throw cause;
    return codec.encode({ ...failure('too-large', `the response cannot be sent: ${cause.message}`) });
  }
}

/** Returns a failure if the other store's response cannot be decoded, for example because it is newer. */
export function readReply(codec: ControlCodec, payload: Uint8Array, from: StoreId): AdminReply {
  try {
    const value = objectOf(codec.decode(payload));
    if (typeof value.ok === 'boolean') return value as unknown as AdminReply;
  } catch (cause) {
    if (!(cause instanceof DecodeError)) throw cause;
  }
  const what = `the response of store ${from} cannot be read: the change may or may not have happened`;
  return failure('no-answer', `${what}; try again`, 'backoff');
}
