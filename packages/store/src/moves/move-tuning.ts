/** Sizes by which moves are driven. They decide when something happens, never what may. */
export interface MoveTuning {
  /** Open bytes above which a copy catches up before its last page … */
  readonly catchUpBytes: number;
  /** … and those at which it goes back to pages. */
  readonly caughtUpBytes: number;
  /** Open bytes that a copy tries to get down to before it freezes its source, in deltas of this size. */
  readonly closeBytes: number;
  /** Changes taken in after which the source is told that it need not keep them. */
  readonly trimBytes: number;
  /** Beyond this a source's index is trimmed, whether its target has the changes or not: that one begins again. */
  readonly indexBytesMax: number;
}

export const moveTuning: MoveTuning = {
  catchUpBytes: 8_388_608,
  caughtUpBytes: 1_048_576,
  closeBytes: 16_384,
  trimBytes: 8_388_608,
  indexBytesMax: 67_108_864,
};
