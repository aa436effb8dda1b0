export { changeAuth } from './auth/change-auth.ts';
export type {
  BootstrapCommand,
  CancelReplaceCommand,
  CompactCommand,
  ControllerCommand,
  ControllerRequest,
  DrainCommand,
  ForgetCommand,
  JoinCommand,
  LeaveCommand,
  MembersCommand,
  MoveCommand,
  MoveControlCommand,
  MoveEnd,
  PolicyCommand,
  RebalanceCommand,
  RegisterStoreCommand,
  ReplaceCommand,
  ReportCommand,
  ReportedMove,
  SetFormatCommand,
} from './commands/command.ts';
export { encodeControllerEntry, entryFormatOf } from './commands/command.ts';
export { decodeControllerRequest } from './commands/command-reader.ts';
export { allowsAutoCompaction } from './commands/compact.ts';
export type { ControllerRefusal, ControllerResponse, RefusalCode } from './commands/response.ts';
export { decodeControllerResponse, encodeControllerResponse } from './commands/response.ts';
export { incarnationName, openMovesBlocker } from './commands/set-format.ts';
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
export type { Replacement } from './membership/replacements.ts';
export { replacementsAhead } from './membership/replacements.ts';
export { blockedDrain, policyOf } from './placement/constraints.ts';
export { homeOf, movesBetween } from './planner/intents.ts';
export type { ShardLoad } from './planner/loads.ts';
export { decodeLoads, encodeLoads } from './planner/loads.ts';
export type { PlanInput, PlannedMove, PlanShard } from './planner/planner.ts';
export { plan, planInput } from './planner/planner.ts';
export { controllerCheck } from './state-check.ts';

// Former names, kept for compatibility.

export type {
  /** @deprecated Use `BootstrapCommand`. */
  BootstrapCommand as FoundCommand,
  /** @deprecated Use `MoveControlCommand`. */
  MoveControlCommand as MoveOrderCommand,
  RepairCommand,
} from './commands/command.ts';
export {
  /** @deprecated Use `ControllerResponse`. */
  type ControllerResponse as ControllerAnswer,
  /** @deprecated Use `decodeControllerResponse`. */
  decodeControllerResponse as decodeControllerAnswer,
  /** @deprecated Use `encodeControllerResponse`. */
  encodeControllerResponse as encodeControllerAnswer,
} from './commands/response.ts';
export { avoidLearnerStores } from './membership/learners.ts';
export { repairDelayMs } from './membership/repair.ts';
export { INCOMING_PER_STORE_MAX } from './membership/replacements.ts';
export { groupOf, intendedStores } from './membership/targets.ts';
