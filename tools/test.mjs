// `npm test`: types, format and lint, then the quick tests. `--check` runs all static checks instead, and `--integration`
// the integration tests. Other arguments go to vitest, and omit the static checks (`npm test -- packages/raft`).
// `--project` replaces the suite's selection of projects, and `--tags-filter` its omission of the tag `release`.
// The last line is `N passed, N failed, N skipped`.
//
// FLOTILLA_ALLOWED_SKIPS, if set, lists the paths (space-separated) whose tests may skip; any other skip is a failure.
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { finish, step } from './steps.mjs';
import { countTests } from './test-report.ts';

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
  const allowedSkips = process.env.FLOTILLA_ALLOWED_SKIPS?.split(' ').filter((path) => path !== '');
  return countTests(testResults, exitCode, allowedSkips, console.log);
}

const checkOnly = process.argv.includes('--check');
const suite = process.argv.includes('--integration') ? 'integration' : 'quick';
const filters = process.argv.slice(2).filter((word) => word !== '--check' && word !== '--integration');

/** @param {string} option @param {string} value */
const unlessGiven = (option, value) =>
  filters.some((word) => word.startsWith(option)) ? [] : [`${option}=${value}`];

// The compiler and the type-aware linter are Go programs, which otherwise spend much of their time collecting garbage.
const go = { environment: { GOGC: '400' } };
// Each of the default four checkers repeats work of the others, which pays only if it has a core.
const checkers = ['--checkers', `${Math.min(4, availableParallelism())}`];

if (checkOnly || (suite === 'quick' && filters.length === 0)) {
  await step('types of sources and tests', [tsc, '-p', 'tsconfig.test.json', ...checkers], go);
  await step('format and lint', [biome, 'check', '--error-on-warnings', '.']);
}
if (checkOnly) {
  await step('types of each package', [tsc, '-b', ...checkers], go);
  await step('promises, switches and import cycles', [oxlint, '--type-aware'], go);
  await step('unused dependencies and exports', [knip, '--no-progress']);
  await step('source patches', ['--conditions=flotilla-source', 'test/checkers/mutants/main.ts', 'check']);
} else {
  mkdirSync(dirname(report), { recursive: true });
  const reporters = ['default', 'json', './tools/processor-time.ts'].map((name) => `--reporter=${name}`);
  const selection = [...unlessGiven('--project', `${suite}:*`), ...unlessGiven('--tags-filter', '!release')];
  const args = [vitest, 'run', ...selection, ...reporters, `--outputFile.json=${report}`, ...filters];
  await step(`${suite} tests`, args, { count });
  rmSync(report, { force: true });
}

finish();
