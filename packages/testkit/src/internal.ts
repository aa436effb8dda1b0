// Building blocks for this repository's scenario tests. They may change without notice.
export { checkAppends } from './checkers/exactly-once.ts';
export { checkScans } from './checkers/scans.ts';
export { FinalChecks } from './final-checks.ts';
export type { Patch } from './patching/patch.ts';
export { caseOptions, caseText, readCase } from './sim-case.ts';
export { SimCluster } from './sim-cluster.ts';
export { SimRead, SimWrite } from './workload/calls.ts';
export { keySpace } from './workload/keys.ts';
export { Recorder } from './workload/recorder.ts';
export { Worker } from './workload/worker.ts';
export { gatedObjectStore } from './world/gated-object-store.ts';
export { NodeClock, NodeTimers } from './world/node-clock.ts';
export { ProcessGate } from './world/process-gate.ts';
export type { SimClient } from './world/sim-client.ts';
export type { SimStore } from './world/sim-store.ts';
export { replicaOf } from './world/state-keys.ts';
export { emptyMetadata, type StoreMetadata, StoreProcess } from './world/store-process.ts';
