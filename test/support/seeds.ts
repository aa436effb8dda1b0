// The seeds and sizes of seeded tests. The default is the small size from seed 1. Each row is also a long suite, which runs the
// large size from a new seed.
//
//   FLOTILLA_SEED=N                    the first seed
//   FLOTILLA_SIZE=small | large | N    the size

interface SeededTest {
  /** Selects the test's file. */
  readonly path: string;
  readonly small: number;
  readonly large: number;
  /** Continues a sentence that starts with the size. */
  readonly purpose: string;
  /** The duration of the large size on two cores, as a rough estimate. */
  readonly minutes: number;
}

export const seededTests = {
  'raft-seeds': {
    path: 'packages/raft/src/random',
    small: 60,
    large: 1_000,
    purpose: 'seeds of Raft nodes with lost, reordered and duplicated messages, and crashes.',
    minutes: 2,
  },
  'cluster-seeds': {
    path: 'packages/testkit/src/cluster.integration',
    small: 8,
    large: 100,
    purpose: 'seeds of the simulator, which must together reach its faults and failpoints.',
    minutes: 7,
  },
  'library-seeds': {
    path: 'test/sim/library/seeds',
    small: 2,
    large: 1_000,
    purpose:
      'seeds of flotilla/raft with each kind of state, through storms, wiped disks, membership changes, ' +
      'upgrades of apply and wrong clocks.',
    minutes: 15,
  },
  'scaling-seeds': {
    path: 'test/sim/scaling',
    small: 2,
    large: 300,
    purpose: 'seeds of clusters that scale under faults.',
    minutes: 20,
  },
  'scale-plans': {
    path: 'test/store/placement/scale-plan',
    small: 25,
    large: 300,
    purpose: 'random topologies, on which the plans of scale must end, be even and be idempotent.',
    minutes: 1,
  },
  'fewest-groups': {
    path: 'test/store/placement/fewest-groups',
    small: 25,
    large: 300,
    purpose: 'random topologies, on which an interrupted scale must keep to its first plan.',
    minutes: 1,
  },
  'queue-seeds': {
    path: 'test/store/client/queue/seeds',
    small: 2,
    large: 500,
    purpose: 'seeds of jobs during a storm, with workers that are killed, frozen or closed.',
    minutes: 15,
  },
  'collection-seeds': {
    path: 'test/store/collections/model/seeds',
    small: 2,
    large: 300,
    purpose:
      'seeds in each layout, in which collections must agree with a table during builds, migrations and faults.',
    minutes: 15,
  },
  'standby-seeds': {
    path: 'test/store/standby/faults',
    small: 2,
    large: 300,
    purpose: 'seeds of a standby under faults. Its promoted data must equal a restore of the same point.',
    minutes: 20,
  },
  'succession-seeds': {
    path: 'test/store/standby/succession',
    small: 2,
    large: 20,
    purpose: 'seeds of switches and takeovers between two sites.',
    minutes: 3,
  },
  'exact-restores': {
    path: 'test/store/backup/exact-or-fails',
    small: 2,
    large: 20,
    purpose: 'seeds of restores, each of which must be exact or fail.',
    minutes: 3,
  },
  'newest-restores': {
    path: 'test/store/backup/newest-state',
    small: 2,
    large: 20,
    purpose: 'seeds of destinations, from which a restore must choose the newest state.',
    minutes: 3,
  },
  'state-engine': {
    path: 'packages/storage/src/lsm/model',
    small: 6,
    large: 100,
    purpose: 'seeds in which the state engine must agree with a map.',
    minutes: 3,
  },
  'storage-cost': {
    path: 'test/store/storage/cost',
    small: 2,
    large: 200,
    purpose:
      'mixes of sizes, queues, TTLs and watches. Bounds the bytes that the state engine writes, reads and keeps.',
    minutes: 10,
  },
  fuzz: {
    path: 'test/checkers/fuzz',
    small: 250,
    large: 60_000,
    purpose:
      'ms of mutations of each untrusted input format, for decoders and whole stores. Minimized failures are ' +
      'saved in test/checkers/fuzz/cases; commit them with the fix.',
    minutes: 30,
  },
  attacks: {
    path: 'test/process/security/attacks',
    small: 50,
    large: 1_000,
    purpose:
      'MB of malformed input to its own cluster. Client calls must succeed, and memory must stay bounded.',
    minutes: 10,
  },
  members: {
    path: 'test/process/membership/members',
    small: 2,
    large: 20,
    purpose: 'replica replacements, with a store killed during each.',
    minutes: 10,
  },
  chaos: {
    path: 'test/process/faults/chaos',
    small: 5,
    large: 60,
    purpose:
      'rounds that pause, partition or kill stores under load while shards move. Checks the history, and keeps ' +
      'it and the logs after a failure.',
    minutes: 15,
  },
  'library-faults': {
    path: 'test/process/library/faults',
    small: 1,
    large: 10,
    purpose: 'rounds of faults, wiped disks and membership changes of the seat booking example.',
    minutes: 5,
  },
} as const satisfies Record<string, SeededTest>;

function integerOf(name: string, text: string, expected: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new Error(`${name} is "${text}": set it to ${expected}`);
}

export const firstSeed: number = integerOf('FLOTILLA_SEED', process.env.FLOTILLA_SEED ?? '1', 'an integer');

export function sizeOf(name: keyof typeof seededTests): number {
  const size = process.env.FLOTILLA_SIZE ?? 'small';
  if (size === 'small' || size === 'large') return seededTests[name][size];
  return integerOf('FLOTILLA_SIZE', size, 'small, large or an integer');
}

/** Consecutive seeds from the first. */
export function seedsOf(name: keyof typeof seededTests): number[] {
  return Array.from({ length: sizeOf(name) }, (_, at) => firstSeed + at);
}
