import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { SlowFirst } from './tools/slow-first.ts';

// The name of a test file says what it may do:
//   x.test.ts       no I/O, virtual time only
//   x.io.test.ts    real LMDB, sockets or child processes
//   x.sim.test.ts   a seeded simulation of a whole cluster
//   test/process/   real store processes, after all others: most of them wait more than they work, so three files run at a
//                   time; those that measure real time come last, one by one; the scenarios are for `npm run test:long`

const conditions = ['flotilla-source'];
const never = ['**/node_modules/**', '**/dist/**'];
const beside = { maxWorkers: Math.max(2, availableParallelism() - 1), sequence: { groupOrder: 0 } };
const inThrees = { maxWorkers: 3, sequence: { groupOrder: 1 } };
const alone = { maxWorkers: 1, fileParallelism: false, sequence: { groupOrder: 2 } };
// Node's own imports cost nothing at each use: simulations take a sixth less time.
const native = {
  experimental: { viteModuleRunner: false },
  execArgv: conditions.map((name) => `--conditions=${name}`),
};
// Files without I/O share their workers: loading and optimizing the same code for each takes longer than most of them.
const pure = { ...native, isolate: false };
// Only ever reached by a test that hangs: on a slow machine, beside two others, some take two minutes.
const processes = { ...native, testTimeout: 360_000, hookTimeout: 240_000 };
const timed = 'test/process/{attacks,kill,start,trouble}.test.ts';
const long = 'test/process/scenarios.long.test.ts';

export default defineConfig({
  resolve: { conditions },
  ssr: { resolve: { conditions } },
  test: {
    sequence: { sequencer: SlowFirst },
    // CommonJS packages are imported exactly as Node does it, so that what passes here also starts there.
    deps: { interopDefault: false },
    projects: [
      {
        extends: true,
        test: {
          ...beside,
          ...pure,
          name: 'unit',
          include: ['{packages,tools,test}/**/*.test.ts'],
          exclude: [...never, '**/*.{io,sim}.test.ts', 'test/process/**'],
          // Only ever reached by a test that hangs: some simulate for seconds, and machines differ by ten times.
          testTimeout: 60_000,
        },
      },
      {
        extends: true,
        test: {
          ...beside,
          name: 'io',
          include: ['{packages,tools,test}/**/*.io.test.ts'],
          exclude: [...never, 'test/process/**'],
          testTimeout: 30_000,
          hookTimeout: 30_000,
        },
      },
      {
        extends: true,
        test: {
          ...beside,
          ...pure,
          name: 'sim',
          include: ['{packages,test,examples}/**/*.sim.test.ts'],
          exclude: [...never, 'test/process/**'],
          testTimeout: 120_000,
          hookTimeout: 30_000,
        },
      },
      {
        extends: true,
        test: {
          ...inThrees,
          ...processes,
          name: 'process',
          globalSetup: 'test/process/harness/warm-up.ts',
          include: ['test/process/**/*.test.ts'],
          exclude: [...never, timed, long],
        },
      },
      {
        extends: true,
        test: {
          ...alone,
          ...processes,
          name: 'timed',
          include: [timed],
          exclude: never,
        },
      },
      { extends: true, test: { ...alone, ...processes, name: 'long', include: [long], exclude: never } },
    ],
  },
});
