import { CheckKind, type Part } from '@flotilla/wire';

/** Estimates of the heap that locks take. Values stay on the disk. */
export const lockMemory = {
  intentBytes: 1_200,
  /** A key or a range, without its two bounds. */
  spanBytes: 144,
  /** A pending increment, without its key. */
  counterBytes: 200,
  decisionBytes: 500,
  participantBytes: 8,
} as const;

/** The memory of the intent that a part becomes. That of a reservation is no larger. */
export function intentMemoryOf({ checks, writes }: Part): number {
  const { intentBytes, spanBytes, counterBytes } = lockMemory;
  let bytes: number = intentBytes;
  for (const check of checks) {
    const end = check.kind === CheckKind.range ? check.to : check.key;
    bytes += spanBytes + check.key.length + (end?.length ?? 0);
  }
  for (const { key, update } of writes)
    bytes += spanBytes + 2 * key.length + (update === undefined ? 0 : counterBytes + key.length);
  return bytes;
}
