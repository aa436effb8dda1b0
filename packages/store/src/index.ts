export type { StoreFigures } from './figures.ts';
export type { IntegrityTuning } from './integrity/tuning.ts';
export { type MoveTuning, moveTuning } from './moves/move-tuning.ts';
export type { StoreOptions, StorePorts } from './ports.ts';
export { StoreNode } from './store-node.ts';
