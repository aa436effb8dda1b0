// The fast suites: type checks, format and lint, then tests. `--check` stops before the tests; other arguments go to
// vitest (`npm test -- packages/raft`). The last line is always `N passed, N failed`, one for each test and each check.
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { finish, step } from './steps.mjs';

const root = join(import.meta.dirname, '..');
const modules = join(root, 'node_modules');
const report = join(modules, '.cache', 'flotilla', `vitest-${process.pid}.json`);
const tsc = join(modules, 'typescript', 'bin', 'tsc');
const biome = join(modules, '@biomejs', 'biome', 'bin', 'biome');
const vitest = join(modules, 'vitest', 'vitest.mjs');

/** Counts tests, plus test files that failed as a whole (an import error, a failed hook). */
function countTests(exitCode) {
  let result;
  try {
    result = JSON.parse(readFileSync(report, 'utf8'));
  } catch {
    return { passed: 0, failed: 1 }; // vitest ended before it could write its report.
  }
  const brokenFiles = result.testResults.filter(
    (file) => file.status === 'failed' && !file.assertionResults.some((test) => test.status === 'failed'),
  ).length;
  const failed = result.numFailedTests + brokenFiles;
  // An error outside of any test fails the run without failing a test.
  return { passed: result.numPassedTests, failed: failed === 0 && exitCode !== 0 ? 1 : failed };
}

const checkOnly = process.argv.includes('--check');
const filters = process.argv.slice(2).filter((argument) => argument !== '--check');

await step('types of packages', [tsc, '-b']);
await step('types of tests', [tsc, '-p', 'tsconfig.test.json']);
await step('format and lint', [biome, 'check', '--error-on-warnings', '.']);
if (!checkOnly) {
  mkdirSync(join(report, '..'), { recursive: true });
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`];
  await step('tests', [vitest, 'run', '--project=!long', ...reporters, ...filters], { count: countTests });
  rmSync(report, { force: true });
}

finish();
