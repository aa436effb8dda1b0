import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { SlowFirst } from './tools/slow-first.ts';

// The name of a test file says what it may do:
//   x.test.ts       no I/O, virtual time only
//   x.io.test.ts    real LMDB, sockets or child processes
//   x.sim.test.ts   a seeded simulation of a whole cluster
//   test/process/   real store processes
//
// It also selects the suite:
//   npm run test:integration   x.integration[.io|.sim].test.ts (slow, or needs an external program) and test/process/
//   npm run test:long          x.long.test.ts
//   npm test                   everything else, and test/process/smoke.test.ts

const conditions = ['flotilla-source'];
const alwaysExcluded = ['**/node_modules/**', '**/dist/**'];
const parallel = { maxWorkers: Math.max(2, availableParallelism() - 1), sequence: { groupOrder: 0 } };
// Process tests often wait, and tests without I/O use the time. `freePorts` has a range for each of these workers.
const mixed = { maxWorkers: 4, sequence: { groupOrder: 1 } };
const serial = { maxWorkers: 1, fileParallelism: false, sequence: { groupOrder: 2 } };
// Native imports avoid the module runner's transform of each module and its overhead on each access.
const native = {
  experimental: { viteModuleRunner: false },
  execArgv: conditions.map((name) => `--conditions=${name}`),
};
// Files without I/O share workers, because loading and optimizing the code takes longer than most of their
// tests.
const pure = { ...native, isolate: false };
// Only a hung test should reach these timeouts. Some tests take two minutes on a slow, busy machine.
const processes = { ...native, testTimeout: 360_000, hookTimeout: 240_000 };
const timed = 'test/process/{commands/start,faults/kill,faults/trouble,security/attacks}.test.ts';
const smoke = 'test/process/smoke.test.ts';
const long = 'test/**/*.long.test.ts';

/** Makes a project start the bundled command. It is built below node_modules, so that it finds lmdb. */
function bundled(name: string): TestProjectInlineConfiguration['test'] {
  const directory = join(import.meta.dirname, `node_modules/.cache/flotilla/package-${name}-${process.pid}`);
  return { globalSetup: 'test/support/process/bundle.ts', env: { FLOTILLA_TEST_PACKAGE: directory } };
}

function project(
  name: string,
  include: string,
  exclude: readonly string[],
  options: TestProjectInlineConfiguration['test'],
): TestProjectInlineConfiguration {
  return {
    extends: true,
    test: { ...options, name, include: [include], exclude: [...alwaysExcluded, ...exclude] },
  };
}

/** The projects of one suite outside test/process. Timeouts are generous: only a hung test should reach them. */
function projectsOf(
  suite: string,
  stem: string,
  exclude: readonly string[],
  withoutIo: TestProjectInlineConfiguration['test'] = {},
): TestProjectInlineConfiguration[] {
  const files = `{examples,packages,test,tools}/**/${stem}`;
  const others = [...exclude, long, 'test/process/**'];
  const io = { ...parallel, testTimeout: 180_000, hookTimeout: 180_000 };
  const shared = { ...io, ...pure, ...withoutIo };
  return [
    project(`${suite}:unit`, `${files}.test.ts`, [...others, '**/*.{io,sim}.test.ts'], shared),
    project(`${suite}:io`, `${files}.io.test.ts`, others, { ...io, ...native }),
    project(`${suite}:sim`, `${files}.sim.test.ts`, others, shared),
  ];
}

export default defineConfig({
  resolve: { conditions },
  ssr: { resolve: { conditions } },
  test: {
    sequence: { sequencer: SlowFirst },
    // Import CommonJS packages exactly as Node does, so that tests match production.
    deps: { interopDefault: false },
    setupFiles: ['tools/test-setup.ts'],
    projects: [
      ...projectsOf('quick', '*', ['**/*.integration.*']),
      project('quick:smoke', smoke, [], { ...parallel, ...processes }),
      ...projectsOf('integration', '*.integration', [], { ...mixed, ...processes }),
      project('integration:process', 'test/process/**/*.test.ts', [smoke, timed, long], {
        ...mixed,
        ...processes,
        ...bundled('process'),
      }),
      // Tests that measure real time run last, one at a time.
      project('integration:timed', timed, [], { ...serial, ...processes, ...bundled('timed') }),
      project('long', long, [], { ...serial, ...processes }),
    ],
  },
});
