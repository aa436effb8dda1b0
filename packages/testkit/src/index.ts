export { checkHistory } from './checkers/check-history.ts';
export { CheckFailure } from './checkers/failure.ts';
export type { Call, Condition, Operation, Outcome, ScanObservation } from './checkers/history.ts';
export { formatOperation } from './checkers/history.ts';
export { HistoryReader, operationLine, type RecordedHistory } from './checkers/history-lines.ts';
export { parseHistory } from './checkers/history-text.ts';
export { checkLinearizability, type LinearizabilityOptions } from './checkers/linearizability.ts';
export { InputError } from './input.ts';
export { type TestNode, type TestRaft, type TestRaftOptions, testRaft } from './library/test-raft.ts';
export { report } from './report.ts';
export { type SimulationResult, simulate } from './simulation.ts';
export type { SimulationOptions } from './simulation-input.ts';
export type { StormKind } from './user/storm.ts';
export {
  type RunOptions,
  type TestClientOptions,
  type TestCluster,
  type TestClusterOptions,
  testCluster,
} from './user/test-cluster.ts';
export type { Workload } from './workload/coordination/workloads.ts';
export { type FaultKind, faultKinds } from './world/faults.ts';
