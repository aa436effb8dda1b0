// The suites that are too slow for CI. tools/test-long.mjs runs and lists them.
import { seededTests } from '../test/support/seeds.ts';

export const seed = process.env.FLOTILLA_SEED ?? String(Math.floor(Date.now() / 1000));
/** @param {string[]} args */
const bootstrap = (...args) => ['tools/bootstrap.mjs', ...args];
export const VITEST = 'node_modules/vitest/vitest.mjs';
/** @param {string[]} args */
const vitest = (...args) => bootstrap(VITEST, 'run', ...args);
const sim = 'packages/testkit/src/sim-main.ts';
const model = 'test/checkers/models/main.ts';

/**
 * @typedef {object} Suite
 * @property {string} purpose
 * @property {'black-box' | 'search'} kind A black-box suite uses real processes through their public interfaces.
 * @property {number} minutes A rough estimate for two cores.
 * @property {string} [needs]
 * @property {string[]} args
 * @property {Record<string, string>} [environment]
 */

/** @type {[string, Suite][]} */
const seededSuites = Object.entries(seededTests).map(([name, { path, large, purpose, minutes }]) => [
  name,
  {
    purpose: `${large.toLocaleString('en')} ${purpose}`,
    kind: path.startsWith('test/process/') ? 'black-box' : 'search',
    minutes,
    args: vitest(path),
    environment: { FLOTILLA_SEED: seed, FLOTILLA_SIZE: process.env.FLOTILLA_SIZE ?? 'large' },
  },
]);

/** @type {Record<string, Suite>} */
export const suites = {
  'release-tests': {
    purpose: 'The quick and integration tests, including those with the tag `release`, which CI omits.',
    kind: 'black-box',
    minutes: 75,
    args: vitest('--project=!long'),
  },
  recordings: {
    purpose: 'The recorded data of every release. CI opens only the oldest and the latest of each kind.',
    kind: 'black-box',
    minutes: 10,
    args: vitest('test/compat'),
    environment: { FLOTILLA_SIZE: 'large' },
  },
  ...Object.fromEntries(seededSuites),
  soak: {
    purpose: 'The installed product under light use in real time. See test/long/soak/README.md.',
    kind: 'black-box',
    minutes: 35,
    needs: 'Linux and prlimit',
    args: bootstrap('test/long/soak/main.ts'),
    environment: { FLOTILLA_SEED: seed },
  },
  'steady-soak': {
    purpose:
      "The soak test's activities on bounded data. Memory, descriptors and disk space must stay level.",
    kind: 'black-box',
    minutes: 65,
    needs: 'Linux and prlimit',
    args: bootstrap('test/long/soak/main.ts', '--steady', '--minutes', '60'),
    environment: { FLOTILLA_SEED: seed },
  },
  'fresh-seeds': {
    purpose: 'The property tests and simulations that otherwise run with fixed seeds.',
    kind: 'search',
    minutes: 30,
    args: vitest('--project=*:virtual'),
    environment: { FLOTILLA_SEED: seed },
  },
  gateway: {
    purpose: "Compares the gateway's replies with those of Redis.",
    kind: 'black-box',
    minutes: 3,
    needs: 'redis-server',
    args: vitest('test/process/gateway/differential'),
    environment: { FLOTILLA_SEED: seed },
  },
  http: {
    purpose:
      'Transfers through two gateways and a proxy that drops, delays and repeats requests, with kill -9 ' +
      'of gateways and leaders. The Python watcher outlasts its gateways, a move and two doublings.',
    kind: 'black-box',
    minutes: 5,
    needs: 'Python',
    args: vitest('test/process/http/faults.long'),
    environment: { FLOTILLA_SEED: seed },
  },
  nginx: {
    purpose:
      'The tests of the HTTP API through nginx, and restarts of two gateways behind it under the Python ' +
      'and Go examples.',
    kind: 'black-box',
    minutes: 5,
    needs: 'nginx, Python and Go',
    args: vitest('test/process/http/api', 'test/process/http/rolling-restart.long'),
    environment: { FLOTILLA_THROUGH_NGINX: '1' },
  },
  scenarios: {
    purpose: 'Sharding scenarios on twelve processes. The integration suite runs them in the simulator.',
    kind: 'black-box',
    minutes: 10,
    args: vitest('test/process/sharding/scenarios.long'),
  },
  'library-lifetime': {
    purpose:
      'An application goes from one node of the previous release through upgrades, lost disks, a recovery and a restore. ' +
      'Recoveries and restores are killed at each step.',
    kind: 'black-box',
    minutes: 10,
    needs: 'the Git history',
    args: vitest('test/process/library/lifetime.long'),
  },
  backup: {
    purpose:
      'Twenty backups during transfers, moves and kill -9. Each must restore exact balances in a new ' +
      'cluster, or fail after a kill.',
    kind: 'black-box',
    minutes: 10,
    args: vitest('test/process/backup/backup.long'),
    environment: { FLOTILLA_SEED: seed },
  },
  points: {
    purpose:
      'Restores 100 points that were taken during transfers, moves and kill -9, and undoes the deletion ' +
      'of a prefix.',
    kind: 'black-box',
    minutes: 15,
    args: vitest('test/process/backup/points.long'),
    environment: { FLOTILLA_SEED: seed },
  },
  'deleted-keys': {
    purpose:
      'The production guide and the runbook for deleted keys, with 20,000 records and the default ' +
      'interval between points.',
    kind: 'black-box',
    minutes: 5,
    args: vitest('test/process/guides/production', '-t', 'deleted keys'),
    environment: { FLOTILLA_FULL_SIZE: '1' },
  },
  'scale-out': {
    purpose:
      'Three stores grow to six, double their shards and shrink again, during transfers and with a kill ' +
      '-9 in each phase. A second cluster goes to six stores and then four with the scale command, which ' +
      'is killed too. FLOTILLA_RECORDS replaces the 5 million records.',
    kind: 'black-box',
    minutes: 40,
    needs: '6 GB of disk',
    args: vitest('test/process/sharding/scale-out.long'),
    environment: { FLOTILLA_SEED: seed },
  },
  growth: {
    purpose:
      'One key range grows to 5 million records on three stores with default settings. It must spread ' +
      'over three groups without a command or a failed call. Checks two watches, transfers and three ' +
      'restore points. --records also scales the split size.',
    kind: 'black-box',
    minutes: 20,
    args: bootstrap('test/long/growth/main.ts'),
  },
  'jobs-and-reports': {
    purpose:
      '100,000 jobs, and reports over a million balances, through killed and frozen workers, a killed ' +
      'store and a shard move. See test/long/jobs-and-reports/README.md.',
    kind: 'black-box',
    minutes: 20,
    args: bootstrap('test/long/jobs-and-reports/main.ts'),
  },
  'small-container': {
    purpose:
      'Three stores in control groups of 512 MiB, through a snapshot, shard moves and overload. --tls ' +
      'adds TLS and idle mirrors.',
    kind: 'black-box',
    minutes: 10,
    needs: 'the right to create control groups',
    args: bootstrap('test/long/small-container/main.ts'),
  },
  tiering: {
    purpose:
      'Offloads the Debian records and 1 GB of 4 KiB values to S3. Reads them back after a join, a ' +
      'doubling, kill -9, a collection, and a restore without the destination. FLOTILLA_MEGABYTES ' +
      'replaces the size.',
    kind: 'black-box',
    minutes: 15,
    needs: 'SeaweedFS',
    args: vitest('test/process/storage/tiering.long'),
    environment: { FLOTILLA_SEED: seed },
  },
  'last-copy': {
    purpose:
      'An installed cluster offloads half of the Debian records. Merges then meet EIO on all stores, and ' +
      'a clone without retention runs 24 collections. Every record must remain readable, also after a ' +
      'takeover and a restart.',
    kind: 'black-box',
    minutes: 10,
    args: vitest('test/process/storage/last-copy.long'),
  },
  machines: {
    purpose:
      'Three secured machines of three processes each, as network namespaces. During transfers they lose ' +
      'a machine and then a process, and replace the machine. No config may have two voters of a group on ' +
      'one machine.',
    kind: 'black-box',
    minutes: 5,
    needs: 'Linux with user namespaces, unshare and ip',
    args: bootstrap('test/long/machines/main.ts'),
  },
  kubernetes: {
    purpose: 'The Kubernetes manual under real kubelets. See test/long/kubernetes/README.md.',
    kind: 'black-box',
    minutes: 70,
    needs: 'Docker, kind, kubectl and SeaweedFS, or the lab; the Git history',
    args: bootstrap('test/long/kubernetes/main.ts'),
  },
  release: {
    purpose:
      'The scripts of the release workflow, with substitutes for the base images and the destinations.',
    kind: 'black-box',
    minutes: 10,
    needs: 'root, and Debian on x86-64',
    args: vitest('test/process/deployment/release.long'),
  },
  'package-managers': {
    purpose:
      "The installation guide's commands for npm 11 and 12, pnpm, Yarn 1 and 4, and Bun. Reinstalls from " +
      'each lockfile, and uses each feature that syncs a file, reads a file of the package, or starts a ' +
      'thread or a process. -t yarn selects some.',
    kind: 'black-box',
    minutes: 15,
    needs: 'an npm registry',
    args: vitest('test/process/deployment/package-managers.long'),
  },
  bundlers: {
    purpose: 'Both client packages through webpack and Rollup.',
    kind: 'black-box',
    minutes: 3,
    needs: 'an npm registry',
    args: vitest('test/process/applications/bundlers.long'),
  },
  next: {
    purpose: 'Both client packages in production builds of Next.js.',
    kind: 'black-box',
    minutes: 5,
    needs: 'an npm registry',
    args: vitest('test/process/applications/next.long'),
  },
  upgrade: {
    purpose:
      'A rolling upgrade from the previous release, and the migration from 0.1.0 and 0.7.0. See ' +
      'test/compat/README.md.',
    kind: 'black-box',
    minutes: 9,
    needs: 'the Git history and an npm registry',
    args: bootstrap('test/compat/upgrade/main.ts'),
    environment: { FLOTILLA_SEED: seed },
  },
  'crash-images': {
    purpose: '5,000 images of real data files after a power failure.',
    kind: 'search',
    minutes: 20,
    needs: 'strace',
    args: bootstrap('test/checkers/crash-images/main.ts', '--images', '5000', '--seed', seed),
  },
  'bit-flips': {
    purpose: 'Flips 1,000 single bits in the files of a real store, and checks every answer.',
    kind: 'search',
    minutes: 10,
    args: bootstrap('test/checkers/bit-flips/main.ts', '--flips', '1000', '--seed', seed),
  },
  simulator: {
    purpose: '300 seeds of the simulator.',
    kind: 'search',
    minutes: 30,
    args: bootstrap(sim, '--seed', seed, '--seeds', '300', '--seconds', '30'),
  },
  coordination: {
    purpose:
      '500 seeds of transactions, watches and backups under faults, with crashing clients. Half of them ' +
      'also change replica counts and run self-repair.',
    kind: 'search',
    minutes: 30,
    args: bootstrap(
      sim,
      '--seed',
      seed,
      '--seeds',
      '500',
      '--workload',
      'coordination',
      '--seconds',
      '6',
      '--moves',
      '400',
      '--stores',
      '4',
      '--progress',
      'off',
    ),
  },
  snapshots: {
    purpose: '500 seeds of snapshots of the bank, mostly on slow disks. Small clusters keep the seeds short.',
    kind: 'search',
    minutes: 10,
    args: bootstrap(
      sim,
      '--seed',
      seed,
      ...'--seeds 500 --workload snapshot --seconds 2 --moves 400 --stores 3 --groups 2 --clients 2 --think 40'.split(
        ' ',
      ),
      ...'--tables off --tiering 0 --evidence 0 --repair 0 --learners 0 --regions 0 --progress off'.split(
        ' ',
      ),
    ),
  },
  'two-voters': {
    purpose: '100 seeds with two voters, where a quorum needs both.',
    kind: 'search',
    minutes: 10,
    args: bootstrap(
      sim,
      '--seed',
      seed,
      '--seeds',
      '100',
      '--seconds',
      '30',
      '--replicas',
      '2',
      '--progress',
      'off',
    ),
  },
  'five-voters': {
    purpose: '100 seeds with five voters, where the leader and one follower are still a minority.',
    kind: 'search',
    minutes: 15,
    args: bootstrap(
      sim,
      '--seed',
      seed,
      '--seeds',
      '100',
      '--seconds',
      '30',
      '--replicas',
      '5',
      '--progress',
      'off',
    ),
  },
  'model-move': {
    purpose: 'The model of shard moves.',
    kind: 'search',
    minutes: 20,
    args: bootstrap(model, 'move', '--minutes', '20'),
  },
  'model-split': {
    purpose: 'The model of shard splits.',
    kind: 'search',
    minutes: 10,
    args: bootstrap(model, 'split', '--minutes', '10'),
  },
  'model-succession': {
    purpose: 'The model of succession records.',
    kind: 'search',
    minutes: 2,
    args: bootstrap(model, 'succession', '--minutes', '10'),
  },
  'model-key-split': {
    purpose: 'The model of splits at a key.',
    kind: 'search',
    minutes: 3,
    args: bootstrap(model, 'key-split', '--minutes', '10'),
  },
  'model-tier': {
    purpose: 'The model of tiered storage.',
    kind: 'search',
    minutes: 5,
    args: bootstrap(model, 'tier', '--minutes', '10'),
  },
  'model-raft': {
    purpose: 'The model of Raft.',
    kind: 'search',
    minutes: 10,
    args: bootstrap(model, 'raft', '--minutes', '10'),
  },
  'mutants-raft': {
    purpose: 'Breaks one rule of Raft, leases or the library at a time. A test must fail.',
    kind: 'search',
    minutes: 40,
    args: bootstrap('test/checkers/mutants/main.ts', 'raft'),
  },
  'mutants-system': {
    purpose: 'Breaks one rule of the system at a time. A designated check must fail.',
    kind: 'search',
    minutes: 40,
    args: bootstrap('test/checkers/mutants/main.ts', 'system'),
  },
};
