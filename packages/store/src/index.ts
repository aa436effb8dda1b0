export type { Access } from './auth/access.ts';
export { AUDIT_EVENT } from './auth/audit-log.ts';
export { otherFounders, storesOf } from './bootstrap/other-founders.ts';
export type { LoadHistoryStorage } from './history/load-recorder.ts';
export type { IntegrityTuning } from './integrity/tuning.ts';
export { type MoveTuning, moveTuning } from './moves/tuning.ts';
export { type MemoryShares, memorySharesOf } from './node/memory-bound.ts';
export type { StoreOptions, StorePorts } from './ports.ts';
export { exportRecords } from './recovery/export.ts';
export {
  type OfflineStore,
  readableConfig,
  savedConfig,
  type WritableOfflineStore,
} from './recovery/offline-store.ts';
export { type GroupPlan, planRecovery, type RecoveryPlan } from './recovery/plan.ts';
export type { ShardCondition } from './recovery/plan-shards.ts';
export { rebuildStore } from './recovery/rebuild.ts';
export type { SurvivorReport } from './recovery/report.ts';
export { storePosition, surveyStore } from './recovery/survey.ts';
export type { StoreStats } from './stats.ts';
export { StoreNode } from './store-node.ts';
export { type TierTuning, tierTuning } from './tiering/tuning.ts';
