export interface TierTuning {
  /** Between the starts of two passes over a group, and of two collections. `tier run` starts both at once. */
  readonly passIntervalMs: number;
  /** Between two age samples of a group that has changed. A rule with a short age makes them more frequent. */
  readonly sampleIntervalMs: number;
  /** An object is uploaded once it has this size before compression. */
  readonly objectBytes: number;
  /** The log time within which an upload must be proposed. An object is not deleted before it has passed. */
  readonly uploadLifeMs: number;
  /** Between finding an object unreferenced and deleting it, so that reads in progress can finish. */
  readonly graceMs: number;
  /** How long an unreferenced object is kept, for earlier copies of the disks. */
  readonly retentionMs?: number;
  /** For recently read cold values. */
  readonly cacheBytes: number;
  /** For the values that are being fetched or await a client's retry. Waiting replies and requests take as much again. */
  readonly readBytes: number;
}

export const tierTuning: Required<TierTuning> = {
  passIntervalMs: 3_600_000,
  sampleIntervalMs: 600_000,
  objectBytes: 8_388_608,
  uploadLifeMs: 60_000,
  graceMs: 10_000,
  retentionMs: 604_800_000,
  cacheBytes: 67_108_864,
  readBytes: 67_108_864,
};
