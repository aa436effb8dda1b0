/** Test support: in-memory storage, a test cluster and the internals that etcd's test data exercises. */

export type { MembershipChange } from './confchange/membership.ts';
export {
  changeSimply,
  EMPTY_CONF_STATE,
  enterJoint,
  leaveJoint,
} from './confchange/membership.ts';
export { viewProgress } from './describe.ts';
export { MemoryStorage } from './log/memory-storage.ts';
export { draft } from './messages.ts';
/** @public The README shows it. */
export { confOf, TEST_CONFIG } from './testing/cluster.ts';
export type { VoteResult } from './tracker/quorum.ts';
export { jointIndex, jointVote, majorityIndex, majorityVote } from './tracker/quorum.ts';
export { Tracker } from './tracker/tracker.ts';
