import type { ControlValue } from '@flotilla/ports';
import { bytes, count, listOf, record, resultOf } from '../control-fields.ts';

/** A key for which transactions have waited in about the last minute. */
export type ContendedKey = {
  /** The key, or the start of a range that the transactions scanned. */
  readonly key: Uint8Array;
  /** How often a transaction had to wait for its ticket. */
  readonly waits: number;
  /** The longest of the waits that have ended. */
  readonly longestWaitMs: number;
};

/** The keys with the most waits come first. */
export type Contention = { readonly keys: readonly ContendedKey[] };

export const CONTENDED_KEYS_MAX = 32;

export const readContention: (value: ControlValue) => Contention = resultOf<Contention>({
  keys: listOf(CONTENDED_KEYS_MAX, record<ContendedKey>({ key: bytes, waits: count, longestWaitMs: count })),
});
