// Former names, kept for compatibility.

export type {
  /** @deprecated Use `ControlCodec`. */
  ControlCodec as ColdCodec,
  /** @deprecated Use `ControlValue`. */
  ControlValue as ColdValue,
} from './control-codec.ts';
export {
  /** @deprecated Use `Failpoint`. */
  type Failpoint as RarePoint,
  /** @deprecated Use `Failpoints`. */
  type Failpoints as RareBranches,
  /** @deprecated Use `failpointDescriptions`. */
  failpointDescriptions as rarePoints,
  /** @deprecated Use `noFailpoints`. */
  noFailpoints as neverRare,
} from './failpoints.ts';
export type {
  /** @deprecated Use `TrustLevel`. */
  TrustLevel as Standing,
} from './network.ts';
