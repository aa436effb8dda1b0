/** Size thresholds for moves. They affect timing, never safety. */
export interface MoveTuning {
  /** Backlog above which a copy interrupts its pages to catch up on changes. */
  readonly catchUpBytes: number;
  /** Backlog at which the copy returns to pages. */
  readonly caughtUpBytes: number;
  /** Target backlog before a freeze, and the size of the deltas used to reach it. */
  readonly closeBytes: number;
  /** Bytes of applied changes after which the target lets the source trim them. */
  readonly trimBytes: number;
  /** Size at which the source trims its change index unconditionally, which restarts a lagging copy. */
  readonly indexBytesMax: number;
}

export const moveTuning: MoveTuning = {
  catchUpBytes: 8_388_608,
  caughtUpBytes: 1_048_576,
  closeBytes: 16_384,
  trimBytes: 8_388_608,
  indexBytesMax: 67_108_864,
};

/** The most that one move, or the splits of one group, may have in flight: half of what Raft allows for a follower. */
export const COPY_WINDOW_BYTES_MAX = 8_388_608;
/** Page requests of one move that may be unanswered at once. */
export const PAGE_REQUESTS_MAX = 128;
