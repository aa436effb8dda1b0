export { changeAuth } from './auth/change-auth.ts';
export type { ControllerCommand } from './commands/command.ts';
export {
  decodeControllerRequest,
  encodeControllerEntry,
  entryFormatOf,
  isCommandKind,
} from './commands/command.ts';
export type { CompactCommand } from './commands/compact.ts';
export { allowsAutoCompaction } from './commands/compact.ts';
export type { EvidenceCommand } from './commands/evidence.ts';
export type { MoveControlCommand } from './commands/move-control.ts';
export type { RebalanceCommand } from './commands/rebalance.ts';
export { decodeControllerResponse } from './commands/response.ts';
export { incarnationName, openMovesBlocker } from './commands/set-format.ts';
export { type ClaimCommand, claimAfter } from './commands/tier-claim.ts';
export type { Preview } from './controller-group.ts';
export { ControllerGroup, EMPTY_CONFIG } from './controller-group.ts';
export {
  readControllerEntryHead,
  stampControllerEntry,
} from './format.ts';
export { storedConfig } from './history.ts';
export type { DrainCommand } from './membership/drain.ts';
export type { RepairCommand } from './membership/repair.ts';
export { repairDelayMs } from './membership/repair.ts';
export type { Replacement } from './membership/replacements.ts';
export { INCOMING_PER_STORE_MAX, replacementsAhead } from './membership/replacements.ts';
export { groupOf, intendedStores } from './membership/targets.ts';
export { blockedDrain, policyOf } from './placement/constraints.ts';
export type { PlannedMove } from './planner/intents.ts';
export { homeOf, movesBetween } from './planner/intents.ts';
export { encodeMoves } from './planner/listed-moves.ts';
export type { ShardLoad } from './planner/loads.ts';
export { encodeLoads } from './planner/loads.ts';
export type { PlanShard } from './planner/planner.ts';
/** @public The README shows it. */
export { plan } from './planner/planner.ts';
export { planPools } from './planner/pools.ts';
export { controllerCheck } from './state-check.ts';
