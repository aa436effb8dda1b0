// Turns vitest's JSON report into the counts of the summary line, and a list of the slowest files.
import { relative } from 'node:path';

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
    readonly failureMessages?: readonly string[];
  }[];
}

/**
 * If `allowedSkips` is given, a skipped test counts as failed unless the path of its file contains one of these
 * strings. `log` receives one line for each failure.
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
    for (const { status, fullName, failureMessages } of assertionResults) {
      if (status === 'passed') counts.passed++;
      else if (status === 'failed') fail(`${name}: ${fullName}: ${failureMessages?.[0]?.split('\n', 1)[0]}`);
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

interface FileTimes extends Pick<FileResult, 'name'> {
  /** The start of the file's first test and the end of its last, in ms. */
  readonly startTime: number;
  readonly endTime: number;
}

const SLOW_FILES = { count: 20, secondsMin: 5 };

/** Returns a line for each of the slowest files. `.ci/run` repeats these lines at its end. */
export function slowestFiles(files: readonly FileTimes[], root: string): string[] {
  return files
    .map(({ name, startTime, endTime }) => ({ name, seconds: (endTime - startTime) / 1000 }))
    .filter(({ seconds }) => seconds >= SLOW_FILES.secondsMin)
    .sort((left, right) => right.seconds - left.seconds)
    .slice(0, SLOW_FILES.count)
    .map(({ name, seconds }) => `slow: ${seconds.toFixed(0).padStart(4)} s  ${relative(root, name)}`);
}
