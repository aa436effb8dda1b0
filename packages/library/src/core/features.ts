/** The library formats that this version can apply (docs/internals/formats.md). */
export const libraryFormats = { min: 1, max: 4 } as const;

/**
 * The first library format that has each feature. Apply depends on these numbers, so a released one never changes. A
 * change to what apply does or stores needs a new row with an unreleased format.
 */
export const features = {
  /** The version of `apply` is stored with the snapshot and the journal of an object in memory. */
  storedVersions: 2,
  /** The codec keeps what MessagePack would change, such as a `Buffer` or a negative zero. */
  exactValues: 2,
  /** A scan refuses misspelt options, and those of other stores. */
  checkedScans: 2,
  /** After each snapshot, a node continues with the result of `restore`. */
  restoredSnapshots: 2,
  /** A sole member replaces its journal by a snapshot when it closes. */
  checkpoints: 2,
  /** A command that `validate` refuses does not reload the state. */
  refusalsWithoutReload: 2,
  /** Digests ignore the order of keys. */
  dataHashes: 3,
  /** An object in memory is stored with a hash, against which its replay is checked. */
  replayChecks: 3,
  /** Every NaN has the same bytes. */
  oneNaN: 4,
  /** A scan refuses every unknown property, and an undefined prefix or final bound. */
  strictScans: 4,
  /** A write of `validate` to an object in memory is undone. */
  undoneWrites: 4,
} as const;

/** Pass the format that the cluster uses as of the entry. */
export function hasFeature(format: number, feature: keyof typeof features): boolean {
  return format >= features[feature];
}
