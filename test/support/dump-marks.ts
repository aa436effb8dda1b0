/** Removes the fields that `dump` adds to its first and last records. */
export function withoutMarks(dump: string): string {
  return dump.replace(/,"(dump|dumpOf|sourceCluster)":.*\}$/gm, '}');
}
