export { changeAuth } from './auth/change-auth.ts';
export type { BootstrapCommand } from './commands/bootstrap.ts';
export type { ControllerCommand, ControllerRequest } from './commands/command.ts';
export {
  decodeControllerRequest,
  encodeControllerEntry,
  entryFormatOf,
  isCommandKind,
} from './commands/command.ts';
export type { CompactCommand } from './commands/compact.ts';
export { allowsAutoCompaction } from './commands/compact.ts';
export type { EvidenceCommand } from './commands/evidence.ts';
export type { JoinCommand } from './commands/join.ts';
export type { LeaveCommand } from './commands/leave.ts';
export type { MoveCommand } from './commands/move.ts';
export type { MoveControlCommand } from './commands/move-control.ts';
export type { PolicyCommand } from './commands/policy.ts';
export type { RebalanceCommand } from './commands/rebalance.ts';
export type { ControllerRefusal, ControllerResponse, RefusalCode } from './commands/response.ts';
export { decodeControllerResponse, encodeControllerResponse } from './commands/response.ts';
export type { SetFormatCommand } from './commands/set-format.ts';
export { incarnationName, openMovesBlocker } from './commands/set-format.ts';
export type { MoveEnd, ReportCommand, ReportedMove } from './commands/settle.ts';
export { type ClaimCommand, claimAfter } from './commands/tier-claim.ts';
export type { ControllerGroupOptions, Preview } from './controller-group.ts';
export { ControllerGroup, EMPTY_CONFIG } from './controller-group.ts';
export type { ControllerEntryHead } from './format.ts';
export {
  CONTROLLER_ENTRY_FORMAT,
  controllerLimits,
  readControllerEntryHead,
  stampControllerEntry,
} from './format.ts';
export { storedConfig } from './history.ts';
export type { DrainCommand } from './membership/drain.ts';
export type { ForgetCommand } from './membership/forget.ts';
export { avoidLearnerStores } from './membership/learners.ts';
export type { CancelReplaceCommand, MembersCommand } from './membership/members.ts';
export type { RepairCommand } from './membership/repair.ts';
export { repairDelayMs } from './membership/repair.ts';
export type { ReplaceCommand } from './membership/replace.ts';
export type { Replacement } from './membership/replacements.ts';
export { INCOMING_PER_STORE_MAX, replacementsAhead } from './membership/replacements.ts';
export type { RegisterStoreCommand } from './membership/stores.ts';
export { groupOf, intendedStores } from './membership/targets.ts';
export { blockedDrain, policyOf } from './placement/constraints.ts';
export type { PlannedMove } from './planner/intents.ts';
export { homeOf, movesBetween } from './planner/intents.ts';
export { encodeMoves } from './planner/listed-moves.ts';
export type { ShardLoad } from './planner/loads.ts';
export { decodeLoads, encodeLoads } from './planner/loads.ts';
export type { PlanInput, PlanShard } from './planner/planner.ts';
export { plan, planInput } from './planner/planner.ts';
export { planPools } from './planner/pools.ts';
export { controllerCheck } from './state-check.ts';
