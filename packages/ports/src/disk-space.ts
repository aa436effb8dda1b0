/** Free space of the file system under the data directory, sampled by its owner at least twice a second. */
export interface DiskSpace {
  /** Space available for data, excluding the store's reserve. */
  freeBytes(): number;
  totalBytes(): number;
  /** Whether the reserve is used up as well. Commits then wait for space instead of failing. */
  isExhausted?(): boolean;
}
