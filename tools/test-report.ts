// Turns vitest's JSON report into the counts of the summary line.

export interface Counts {
  passed: number;
  failed: number;
  skipped: number;
}

export interface FileResult {
  /** Absolute path. */
  readonly name: string;
  readonly status: string;
  readonly assertionResults: readonly { readonly status: string; readonly fullName: string }[];
}

/**
 * If `allowedSkips` is given, a skipped test counts as failed unless the path of its file contains one of these
 * strings. `log` receives one line for each such test.
 */
export function countTests(
  files: readonly FileResult[],
  exitCode: number,
  allowedSkips: readonly string[] | undefined,
  log: (line: string) => void,
): Counts {
  const counts = { passed: 0, failed: 0, skipped: 0 };
  for (const { name, status: fileStatus, assertionResults } of files) {
    const failedBefore = counts.failed;
    const maySkip = allowedSkips?.some((part) => name.includes(part)) ?? true;
    for (const { status, fullName } of assertionResults) {
      if (status === 'passed' || status === 'failed') counts[status]++;
      else if (maySkip) counts.skipped++;
      else {
        counts.failed++;
        log(`unexpected skip: ${name}: ${fullName}`);
      }
    }
    // An import error or a failed hook fails the file but none of its tests.
    if (fileStatus === 'failed' && counts.failed === failedBefore) counts.failed++;
  }
  // An unhandled error fails the run but no file.
  if (exitCode !== 0 && counts.failed === 0) counts.failed++;
  return counts;
}
