/**
 * Checks one part of a state machine's stored data. The caller scans `ranges` in order, in slices of any size, all in
 * the snapshot from which the check was created. `visit` and `finish` throw `CorruptionError`.
 */
export interface StateCheck {
  readonly ranges: readonly (readonly [from: Uint8Array, to: Uint8Array | undefined])[];
  visit(key: Uint8Array, value: Uint8Array): void;
  finish(): void;
}
