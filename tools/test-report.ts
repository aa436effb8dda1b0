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
  readonly assertionResults: readonly {
    readonly status: string;
    readonly fullName: string;
    readonly tags?: readonly string[];
    readonly failureMessages?: readonly string[];
  }[];
}

/**
 * If `allowedSkips` is given, a skipped test counts as failed unless the path of its file contains one of these
 * strings. A skipped test with the tag `release` is not counted. `log` receives one line for each failure.
 */
export function countTests(
  files: readonly FileResult[],
  exitCode: number,
  allowedSkips: readonly string[] | undefined,
  log: (line: string) => void,
): Counts {
  const counts = { passed: 0, failed: 0, skipped: 0 };
  const fail = (what: string): void => {
    counts.failed++;
    log(`failed: ${what}`);
  };
  for (const { name, status: fileStatus, assertionResults } of files) {
    const failedBefore = counts.failed;
    const maySkip = allowedSkips?.some((part) => name.includes(part)) ?? true;
    for (const { status, fullName, tags, failureMessages } of assertionResults) {
      if (status === 'passed') counts.passed++;
      else if (status === 'failed') fail(`${name}: ${fullName}: ${failureMessages?.[0]?.split('\n', 1)[0]}`);
      else if (tags?.includes('release')) continue;
      else if (maySkip) counts.skipped++;
      else fail(`${name}: ${fullName}: unexpected skip`);
    }
    // An import error or a failed hook fails the file but none of its tests.
    if (fileStatus === 'failed' && counts.failed === failedBefore)
      fail(`${name}: an error outside its tests`);
  }
  // An unhandled error fails the run but no file.
  if (exitCode !== 0 && counts.failed === 0) fail('an unhandled error');
  return counts;
}
