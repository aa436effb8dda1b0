export type { IntegrityTuning } from './integrity/tuning.ts';
export { type MoveTuning, moveTuning } from './moves/tuning.ts';
export type { StoreOptions, StorePorts } from './ports.ts';
export type { StoreStats } from './stats.ts';
export { StoreNode } from './store-node.ts';

// Former names, kept for compatibility.

export type {
  /** @deprecated Use `StoreStats`. */
  StoreStats as StoreFigures,
} from './stats.ts';
