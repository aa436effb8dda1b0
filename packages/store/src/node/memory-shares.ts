const MIB = 2 ** 20;

/** The limits, in bytes, on what clients can make a store hold. */
interface MemoryShares {
  readonly feeds: number;
}

/** Divides the memory of a store. */
export function memorySharesOf(memoryBytes: number = Number.POSITIVE_INFINITY): MemoryShares {
  // Feeds are objects, and V8 limits its heap to at most 4 GiB.
  return { feeds: Math.floor(Math.min(memoryBytes / 8, 2_048 * MIB)) };
}
