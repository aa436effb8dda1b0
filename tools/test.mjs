// `npm test`: static checks, then the quick tests. `--check` runs only the checks, `--integration` only the integration
// tests. Other arguments go to vitest (`npm test -- packages/raft`). The last line is `N passed, N failed, N skipped`.
// `--project` replaces the suite's selection of projects.
//
// FLOTILLA_ALLOWED_SKIPS, if set, lists the paths (space-separated) whose tests may skip; any other skip is a failure.
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { finish, step } from './steps.mjs';
import { countTests, slowestFiles } from './test-report.ts';

const modules = join(import.meta.dirname, '..', 'node_modules');
const report = join(modules, '.cache', 'flotilla', `vitest-${process.pid}.json`);
const tsc = join(modules, 'typescript', 'bin', 'tsc');
const biome = join(modules, '@biomejs', 'biome', 'bin', 'biome');
const oxlint = join(modules, 'oxlint', 'bin', 'oxlint');
const knip = join(modules, 'knip', 'bin', 'knip.js');
const vitest = join(modules, 'vitest', 'vitest.mjs');

/** @param {number} exitCode */
function count(exitCode) {
  if (!existsSync(report)) return { passed: 0, failed: 1, skipped: 0 };
  const { testResults } = JSON.parse(readFileSync(report, 'utf8'));
  for (const line of slowestFiles(testResults, dirname(modules))) console.log(line);
  const allowedSkips = process.env.FLOTILLA_ALLOWED_SKIPS?.split(' ').filter((path) => path !== '');
  return countTests(testResults, exitCode, allowedSkips, console.log);
}

const checkOnly = process.argv.includes('--check');
const suite = process.argv.includes('--integration') ? 'integration' : 'quick';
const filters = process.argv.slice(2).filter((word) => word !== '--check' && word !== '--integration');

if (suite === 'quick') {
  // The compiler and the type-aware linter are Go programs, which otherwise spend much of their time collecting garbage.
  const go = { environment: { GOGC: '400' } };
  // Each of the default four checkers repeats work of the others, which pays only if it has a core.
  const checkers = ['--checkers', `${Math.min(4, availableParallelism())}`];
  await step('types of packages', [tsc, '-b', ...checkers], go);
  await step('types of tests', [tsc, '-p', 'tsconfig.test.json', ...checkers], go);
  await step('format and lint', [biome, 'check', '--error-on-warnings', '.']);
  await step('promises, switches and import cycles', [oxlint, '--type-aware'], go);
  await step('unused dependencies and exports', [knip, '--no-progress']);
  await step('source patches', ['--conditions=flotilla-source', 'test/checkers/mutants/main.ts', 'check']);
}
if (!checkOnly) {
  mkdirSync(dirname(report), { recursive: true });
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`];
  const projects = filters.some((word) => word.startsWith('--project')) ? [] : [`--project=${suite}:*`];
  await step(`${suite} tests`, [vitest, 'run', ...projects, ...reporters, ...filters], { count });
  rmSync(report, { force: true });
}

finish();
