let memoryBytes = 0;

/** Returns the CPU time and resident memory of this process. */
export function processUsage(): { readonly cpuMs: number; readonly memoryBytes: number } {
  const { user, system } = process.cpuUsage();
  try {
    memoryBytes = process.memoryUsage.rss();
  } catch {
    // On Linux the call opens a file, which fails at the descriptor limit. The previous sample remains.
  }
  return { cpuMs: (user + system) / 1_000, memoryBytes };
}
