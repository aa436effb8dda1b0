// A program for what 0.6.0 added. It is only compiled. Do not adapt it to a later version.
import type {
  Db,
  KeyLeaseOptions,
  PlacedPrefixes,
  ShardInfo,
  SplitResult,
  StandbyStatus,
} from '@flotilla/client';
import { KeyvFlotilla } from '@flotilla/client/keyv';
import { FlotillaLevel, type FlotillaLevelOptions } from '@flotilla/client/level';
import {
  type BackupSummary,
  type NodeMetrics,
  openRaft,
  type RaftService,
  type ReadonlyState,
  recoverRaft,
  type ServiceStatus,
  type State,
  type VersionedMapMachine,
  type VersionedMemoryMachine,
} from '@flotilla/library';

const split: SplitResult = { changed: true, configNumber: 2, shardCount: 2 };

const shard: ShardInfo = {
  shard: 0,
  gid: 1,
  from: Uint8Array.of(),
  to: undefined,
  modulus: 1,
  residue: 0,
  usage: { keys: 0, bytes: 0, operations: 0 },
  obstacle: undefined,
};

const placed: PlacedPrefixes = {
  configNumber: 2,
  prefixes: [{ prefix: 'eu/', regions: ['eu'], shards: [0], groups: [1], obstacle: undefined }],
};

export const fakeAdmin: Pick<Db['admin'], 'splitAt' | 'spread' | 'shards' | 'placedPrefixes'> = {
  splitAt: async () => split,
  async spread(_, { shards, onProgress }) {
    onProgress?.({ done: 0, total: shards, shard: 0, message: 'splitting' });
    return split;
  },
  shards: async () => [shard],
  placedPrefixes: async () => placed,
};

export async function useStandby(db: Db): Promise<boolean> {
  const fake: StandbyStatus = {
    state: 'stopped',
    point: { id: 'point', time: 0 },
    problem: { reason: 'gap', message: 'a point is missing' },
  };
  let { standby } = await db.admin.status();
  standby ??= fake;
  return {
    following: true,
    loading: true,
    lagging: true,
    'no-points': false,
    'no-follower': false,
    stopped: false,
    promoting: false,
    demoted: false,
    unknown: false,
  }[standby.state];
}

export function waiting(db: Db): Pick<Db, 'lease' | 'register'> {
  const wait = (options: KeyLeaseOptions): KeyLeaseOptions => ({ ...options, wait: true });
  return {
    lease: (key, value, options) => db.lease(key, value, wait(options)),
    register: (key, value, options) => db.register(key, value, wait(options)),
  };
}

class ExpiringKeyv extends KeyvFlotilla {
  override set(key: string, value: string, ttl = 60_000): Promise<boolean> {
    return super.set(key, value, ttl);
  }
}

export async function useAdapters(
  db: Db,
  expires: boolean,
): Promise<[string | undefined, number | undefined]> {
  let cache = new KeyvFlotilla(db);
  if (expires) cache = new ExpiringKeyv(db);
  cache.namespace = 'pages';
  const options: FlotillaLevelOptions<string, number> = { valueEncoding: 'json', atomicBatches: false };
  const level = new FlotillaLevel(db, 'counts', options);
  return [await cache.get(level.location), await level.get('home')];
}

const onDisk: VersionedMapMachine<number, void, number> = {
  applyVersion: 2,
  validate(state, step) {
    if (step === state.get('last')) throw new Error('repeated');
  },
  apply: (state, step, { version }) => state.put('last', step * version),
};

const inMemory: VersionedMemoryMachine<number, number, Set<number>, number[]> = {
  applyVersion: 1,
  initial: () => new Set(),
  apply: (state, step) => state.add(step).size,
  snapshot: (state) => [...state],
  restore: (snapshot, { version }) => new Set(version === 1 ? snapshot : []),
};

const fakeState: State<number> = { get: () => 1, scan: () => [], put: () => {}, delete: () => {} };

const fakeStatus: ServiceStatus = {
  id: 'a',
  role: 'leader',
  leader: 'a',
  term: 1,
  appliedIndex: 0,
  members: [{ id: 'a', address: undefined, isVoter: true, isConnected: true, lag: 0 }],
  problem: undefined,
  clusterId: 'cluster',
  applyVersion: 2,
  format: 2,
  change: { adding: 'b', removing: undefined },
  warnings: [],
};

const fakeMetrics: NodeMetrics = {
  isLeader: 1,
  hasLeader: 1,
  hasProblem: 0,
  warnings: 0,
  term: 1,
  appliedIndex: 0,
  applyVersion: 2,
  voters: 1,
  connectedVoters: 1,
  openCalls: 0,
  diskFreeBytes: 0,
  proposalsTotal: 0,
  readsTotal: 0,
  timeoutsTotal: 0,
  leaderChangesTotal: 0,
  applyMsTotal: 0,
  logSyncsTotal: 0,
  logSyncMsTotal: 0,
  snapshotsSentTotal: 0,
  snapshotsInstalledTotal: 0,
  snapshotsFailedTotal: 0,
};

const fakeBackup: BackupSummary = {
  clusterId: 'cluster',
  appliedIndex: 0,
  applyVersion: 2,
  bytes: 0,
  createdAtMs: 0,
};

const fakeService: RaftService<number, void, ReadonlyState<number>> = {
  propose: async (step) => onDisk.apply(fakeState, step, { index: 1, timeMs: 0, version: 2 }),
  read: async (query) => query(fakeState),
  ready: async () => {},
  addMember: async () => {},
  removeMember: async () => {},
  transferLeadership: async () => {},
  status: () => fakeStatus,
  metrics: () => fakeMetrics,
  async backup(_, options) {
    options?.onProgress?.({ phase: 'copying', bytes: 0, totalBytes: undefined });
    return fakeBackup;
  },
  setTls: () => {},
  close: async () => {},
  closed: Promise.resolve(),
  [Symbol.asyncDispose]: async () => {},
};

export async function useLibrary(isTest: boolean): Promise<readonly number[]> {
  let summary = await recoverRaft({ ...onDisk, dataDir: 'map', from: 'map.backup', dryRun: isTest });
  if (isTest) summary = { ...fakeBackup, log: { lastTerm: 1, lastIndex: 1, members: ['a'] }, warnings: [] };
  let map = await openRaft({ ...onDisk, dataDir: 'map', onLeader: (signal) => signal.throwIfAborted() });
  if (isTest) map = fakeService;
  let memory = await openRaft({ ...inMemory, dataDir: 'memory' });
  memory = { ...memory, metrics: () => fakeMetrics };
  const snapshot = await memory.read((state) => inMemory.snapshot?.(state, { version: 1 }) ?? []);
  return [summary.appliedIndex, map.status().format, ...snapshot];
}
