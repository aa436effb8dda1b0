let lastBytes = 0;

/** Returns the resident memory of this process, or the previous sample if it cannot be read. */
export function residentBytes(): number {
  try {
    lastBytes = process.memoryUsage.rss();
  } catch {
    // On Linux the call opens a file, which fails at the descriptor limit.
  }
  return lastBytes;
}
