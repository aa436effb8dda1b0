import { DecodeError } from '@flotilla/base';

/** Returns the result of `read`, or undefined on a decode error. */
export function tryDecode<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}
