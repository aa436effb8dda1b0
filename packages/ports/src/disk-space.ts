/** Free space of the file system under the data directory, sampled by its owner at least twice a second. */
export interface DiskSpace {
  /** For data: room inside the file of the states counts, too. */
  freeBytes(): number;
  /** For any file, beyond what is kept for the log. */
  vacantBytes(): number;
  totalBytes(): number;
}
