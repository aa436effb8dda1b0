import { randomUUID } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { simulationEnvironment, simulationFlags } from './tools/simulation-flags.ts';
import { SlowFirst } from './tools/slow-first.ts';

// The name of a test file says what it may do:
//   x.test.ts       no I/O, virtual time only
//   x.io.test.ts    real LMDB, sockets or child processes
//   test/process/   real store processes
//
// It also selects the suite:
//   npm run test:integration   x.integration[.io].test.ts (slow, or needs an external program) and test/process/
//   npm run test:long          x.long.test.ts
//   npm test                   everything else, and test/process/smoke.test.ts
//
// A test with the tag `release` is omitted from CI. The long suite `release-tests` includes it.

type Options = TestProjectInlineConfiguration['test'];

const conditions = ['flotilla-source'];
const alwaysExcluded = ['**/node_modules/**', '**/dist/**'];
const parallel = { maxWorkers: Math.max(2, availableParallelism() - 1), sequence: { groupOrder: 0 } };
// The same work takes more processor time the more stores compete for a core. `freePorts` has a range for each worker.
const clusters = { maxWorkers: availableParallelism() > 2 ? 3 : 2, sequence: { groupOrder: 1 } };
const serial = { maxWorkers: 1, fileParallelism: false, sequence: { groupOrder: 2 } };
// Only a hung test should reach this timeout. Some tests take two minutes on a slow, busy machine.
const TIMEOUT_MS = 360_000;
/** Makes a project start the bundled command. It is built below node_modules, so that it finds lmdb. */
const bundled = {
  globalSetup: 'test/support/process/bundle.ts',
  env: {
    FLOTILLA_TEST_PACKAGE: join(import.meta.dirname, `node_modules/.cache/flotilla/package-${randomUUID()}`),
  },
};
const virtual = {
  execArgv: [...simulationFlags],
  env: simulationEnvironment,
  setupFiles: ['tools/inline-compression.ts'],
};
const timed =
  'test/process/{adapters/keyv-conformance,commands/start,faults/kill,faults/diagnostics,security/attacks}.test.ts';
const smoke = 'test/process/smoke.test.ts';
const long = 'test/**/*.long.test.ts';

/** Calls that replace modules or the environment, which libraries may cache. */
const NEEDS_OWN_WORKER = /\bvi\.(?:mock|resetModules|stubEnv|stubGlobal)\(/;

/** The files of a project share workers, because loading and optimizing the code takes longer than most tests. */
function project(
  name: string,
  include: string[],
  exclude: readonly string[],
  options: Options,
): TestProjectInlineConfiguration {
  return {
    extends: true,
    test: {
      isolate: false,
      // Native imports avoid the module runner's transform of each module and its overhead on each access.
      // The loader parses each test file again to find its mocks, which only isolated files have.
      experimental: { viteModuleRunner: false, nodeLoader: options?.isolate === true },
      ...options,
      execArgv: [...conditions.map((condition) => `--conditions=${condition}`), ...(options?.execArgv ?? [])],
      name,
      include,
      exclude: [...alwaysExcluded, ...exclude],
    },
  };
}

/** Returns a project for the files that need a worker of their own, and one for the others. */
function projectsWithIo(
  name: string,
  include: string,
  exclude: readonly string[],
  options: Options,
): TestProjectInlineConfiguration[] {
  const cwd = import.meta.dirname;
  const isolated = globSync(include, { cwd, exclude: (path) => /(?:node_modules|dist)$/.test(path) }).filter(
    (path) => NEEDS_OWN_WORKER.test(readFileSync(join(cwd, path), 'utf8')),
  );
  return [
    project(`${name}:isolated`, isolated, exclude, { ...options, isolate: true }),
    project(`${name}:shared`, [include], [...exclude, ...isolated], options),
  ];
}

/** The projects of one suite outside test/process. */
function projectsOf(
  suite: string,
  stem: string,
  exclude: readonly string[],
  ioOptions?: Options,
): TestProjectInlineConfiguration[] {
  const files = `{examples,packages,test,tools}/**/${stem}`;
  const others = [...exclude, long, 'test/process/**'];
  return [
    ...projectsWithIo(`${suite}:io`, `${files}.io.test.ts`, others, { ...parallel, ...ioOptions }),
    project(`${suite}:virtual`, [`${files}.test.ts`], [...others, '**/*.io.test.ts'], {
      ...parallel,
      ...virtual,
    }),
  ];
}

export default defineConfig({
  resolve: { conditions },
  ssr: { resolve: { conditions } },
  test: {
    testTimeout: TIMEOUT_MS,
    hookTimeout: TIMEOUT_MS,
    tags: [{ name: 'release', description: 'Runs only in the release check.' }],
    sequence: { sequencer: SlowFirst },
    // Import CommonJS packages exactly as Node does, so that tests match production.
    deps: { interopDefault: false },
    setupFiles: ['tools/test-setup.ts'],
    projects: [
      ...projectsOf('quick', '*', ['**/*.integration.*']),
      project('quick:smoke', [smoke], [], parallel),
      ...projectsOf('integration', '*.integration', [], bundled),
      ...projectsWithIo('integration:process', 'test/process/**/*.test.ts', [smoke, timed, long], {
        ...clusters,
        ...bundled,
      }),
      // Tests that measure real time run last, one at a time.
      project('integration:timed', [timed], [], { ...serial, ...bundled }),
      project('long', [long], [], { ...serial, isolate: true }),
    ],
  },
});
