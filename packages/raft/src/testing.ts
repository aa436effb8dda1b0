/** Test support: in-memory storage, a test cluster and the internals that etcd's test data exercises. */
export { viewProgress } from './describe.ts';
export { Inflights } from './inflights.ts';
export type { MembershipChange } from './membership.ts';
export { changeMembership, changeSimply, EMPTY_CONF_STATE, enterJoint, leaveJoint } from './membership.ts';
export { MemoryStorage } from './memory-storage.ts';
export type { Draft } from './messages.ts';
export { draft } from './messages.ts';
export type { VoteResult } from './quorum.ts';
export { jointIndex, jointVote, majorityIndex, majorityVote } from './quorum.ts';
export type { ClusterOptions } from './test-cluster.ts';
export {
  bytesOf,
  confOf,
  entryOf,
  messageOf,
  TEST_CONFIG,
  TestCluster,
  TestMember,
  textOf,
  UNLIMITED,
} from './test-cluster.ts';
export { Tracker } from './tracker.ts';
