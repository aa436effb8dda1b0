// Former names, kept for compatibility.

export {
  /** @deprecated Use `controlCodecContract`. */
  controlCodecContract as coldCodecContract,
} from './control-codec.ts';
export type {
  /** @deprecated Use `NetworkHarness`. */
  NetworkHarness as NetworkLab,
} from './network.ts';
export type {
  /** @deprecated Use `TimeHarness`. */
  TimeHarness as WorldLab,
} from './platform.ts';
