/** The last part of a range, by weight, and the part of the whole that must be both there and newer than everything before. */
const END_SHARE = 0.2;
const NEWEST_SHARE_MIN = 0.1;
/** The lower half of an ascending range no longer grows, so it can be almost as large as the limit. */
const LOWER_SHARE_MAX = 0.9;

/** Returns the share of an ascending range that its lower half should get. A range far above the limit splits evenly. */
export function ascendingShare(bytes: number, bytesMax: number): number {
  return Math.max(0.5, (LOWER_SHARE_MAX * bytesMax) / bytes);
}

/** Detects a range whose keys are created in ascending order, such as a log. */
export class Ascent {
  readonly #total: number;
  #passed = 0;
  #newestBeforeEnd = 0;
  #newest = 0;

  /** `total` is the weight of all keys. */
  constructor(total: number) {
    this.#total = total;
  }

  get isAscending(): boolean {
    return this.#newest >= NEWEST_SHARE_MIN * this.#total;
  }

  /** Takes the records in ascending order of their keys, with the versions that created them. */
  add(weight: number, createVersion: number): void {
    if (this.#passed < (1 - END_SHARE) * this.#total)
      this.#newestBeforeEnd = Math.max(this.#newestBeforeEnd, createVersion);
    else if (createVersion > this.#newestBeforeEnd) this.#newest += weight;
    this.#passed += weight;
  }
}
