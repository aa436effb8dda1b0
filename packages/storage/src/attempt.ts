import { CorruptionError } from '@flotilla/base';

/** Returns a `CorruptionError` instead of throwing it. */
export function attempt<T>(decode: () => T): T | CorruptionError {
  try {
    return decode();
  } catch (error) {
    if (error instanceof CorruptionError) return error;
    throw error;
  }
}
