/** Free space of the file system under the data directory, sampled by its owner at least twice a second. */
export interface DiskSpace {
  /** Space available for data, including free pages inside the state file. */
  freeBytes(): number;
  /** Space available for any file, excluding the log reserve. */
  vacantBytes(): number;
  totalBytes(): number;
}
