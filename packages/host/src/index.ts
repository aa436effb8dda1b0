export { BackgroundScheduler } from './background/background-scheduler.ts';
export { Host } from './host.ts';
export type { HostOptions, HostPorts } from './host-ports.ts';
export type { ForcedReplica } from './offline/offline-replica.ts';
export {
  forcedLogWrites,
  putForcedMeta,
  quarantineReason,
  reachesLog,
  recordOf,
  replayReplica,
  storedMeta,
} from './offline/offline-replica.ts';
export { isNewerFormat, isWaitingForUpgrade } from './replica/faults.ts';
export { generationPrefix, groupPrefix, machinePrefix, metaKey, REPLICAS_END } from './replica/layout.ts';
export type { MembershipState } from './replica/membership.ts';
export { encodeChangeNote, settlingChange } from './replica/membership.ts';
export type { ReplicaWatch } from './replica/registry.ts';
export { Replica } from './replica/replica.ts';
export type {
  GroupMachine,
  Proposal,
  ReadBatch,
  Refusal,
  Shortage,
} from './replica/state-machine.ts';
export { shortages } from './replica/state-machine.ts';
export type { StoredReplica } from './replica/stored-replicas.ts';
export { storedReplicas } from './replica/stored-replicas.ts';
export type { HostStats } from './stats.ts';
export type { LinkTimingStats } from './timing/link-timing.ts';
export type { HostTuning } from './tuning.ts';
export { checkTuning, hostTuning } from './tuning.ts';
