import { EMPTY_BYTES, type Prng, utf8Encode } from '@flotilla/base';
import { RefusedError, type RestoreSource, UnavailableError } from '@flotilla/client';
import { type Answer, type ClientFailure, Cut } from '@flotilla/client/core';
import {
  allReplicas,
  type BackupPageResult,
  type BackupRecord,
  type GroupRecord,
  RecordDigest,
} from '@flotilla/wire';
import { HASH_RULE, keyRule } from '@flotilla/wire/internal/extent';
import { type MapDescription, type ShardLayout, ShardMap } from '@flotilla/wire/internal/shard-map';
import { CheckFailure } from '../checkers/failure.ts';
import { type ApiClient, type ApiCluster, pick } from './api-cluster.ts';

/** What an operator can start. An action resolves when its request is accepted or its client's work is done. */

interface ActionContext extends ApiClient {
  readonly cluster: ApiCluster;
  readonly random: Prng;
}

type Action = (context: ActionContext) => Promise<unknown>;

/** The longest time that the backup store takes for all shards. */
const BACKUP_STORE_MS_MAX = 400;
const RECORDS = 40;
const UNTAGGED = 6;
const VALUE_BYTES = 400;

const hashActions = [
  'backup',
  'double',
  'move',
  'join',
  'leave',
  'rebalance',
  'replace',
  'resize',
  'learners',
  'drain',
  'restore',
  'compact',
  'verify',
] as const;

export type ActionName = (typeof hashActions)[number] | 'split' | 'spread' | 'cancelSplit';

export const actionNames: Readonly<Record<ShardLayout, readonly ActionName[]>> = {
  hash: hashActions,
  range: [...hashActions.filter((name) => name !== 'double'), 'split', 'spread', 'cancelSplit'],
};

/** Boundaries among the keys of the clients and of the ballast. */
export const SPLIT_KEYS: readonly string[] = [
  'app/account/2',
  'app/account/4',
  'app/hot',
  'app/lease/2',
  'b',
  'ballast/103',
  'ballast/{tag}',
  'guest/',
];
const SPREAD_PREFIXES = ['app/account/', 'app/expiring/', 'app/lease/', 'ballast/'] as const;

export const actions: Readonly<Record<ActionName, Action>> = {
  backup,
  double: ({ db, cluster }) => db.admin.doubleShards({ from: cluster.config.shards.length }),
  split: ({ db, random }) => db.admin.splitAt(pick(random, SPLIT_KEYS)),
  spread: ({ db, random }) => db.admin.spread(pick(random, SPREAD_PREFIXES), { shards: 2 }),
  cancelSplit: ({ db }) => db.admin.cancelSplit(),
  move: ({ db, cluster: { config }, random }) => {
    const shard = config.extensions?.split?.shard ?? random.below(config.shards.length);
    const others = config.groups.filter(({ gid }) => gid !== config.shards[shard]?.owner);
    return db.admin.move(shard, pick(random, others.length > 0 ? others : config.groups).gid);
  },
  join: ({ db, cluster, random }) => {
    const stores = storeIds(cluster).toSpliced(random.below(cluster.sim.stores.length), 1);
    return db.admin.join({ [cluster.config.number]: stores });
  },
  leave: ({ db, cluster, random }) => db.admin.leave(pick(random, cluster.config.groups).gid),
  rebalance: ({ db }) => db.admin.rebalance(),
  replace: ({ db, cluster, random }) => {
    const group = pick(random, [cluster.config.controller, ...cluster.config.groups]);
    const from = pick(random, group.replicas).storeId;
    return db.admin.replace(group.gid, { from, to: spareStore(cluster, group) });
  },
  resize: ({ db, cluster, random }) => {
    const { gid } = pick(random, [cluster.config.controller, ...cluster.config.groups]);
    return db.admin.setReplicas(gid, storeIds(cluster).toSpliced(random.below(3), random.below(3)));
  },
  learners: ({ db, cluster, random }) => {
    const group = pick(random, cluster.config.groups);
    return db.admin.setLearners(group.gid, group.learners === undefined ? [spareStore(cluster, group)] : []);
  },
  drain: ({ db, cluster, random }) => db.admin.drain(pick(random, storeIds(cluster))),
  restore: ({ db, cluster }) => db.admin.restore({ from: backupFor(cluster) }),
  compact: ({ db, cluster, random }) => db.admin.compact(pick(random, storeIds(cluster))),
  verify: async ({ db }) => {
    const { result, problems } = await db.admin.verify();
    if (result === 'failed') throw new CheckFailure('verify', JSON.stringify(problems));
  },
};

/** Records to copy, in key order. Most share a hash tag, so that one shard takes longer than the others. */
export function ballast(): [key: string, value: string][] {
  return Array.from({ length: RECORDS }, (_, at) => [
    `ballast/${at < UNTAGGED ? '' : '{tag}'}${100 + at}`,
    'x'.repeat(VALUE_BYTES),
  ]);
}

function storeIds({ sim }: ApiCluster): string[] {
  return sim.stores.map(({ id }) => id);
}

/** Returns a store that has a replica if all do. The request is then refused. */
function spareStore(cluster: ApiCluster, group: GroupRecord): string {
  const used = allReplicas(group).map(({ storeId }) => storeId);
  return storeIds(cluster).find((id) => !used.includes(id)) ?? 's1';
}

/** The steps of `admin.backup` without its files, whose compression runs outside virtual time. */
async function backup({ core, db, cluster, random }: ActionContext): Promise<void> {
  await db.admin.config();
  const cut = await new Promise<Cut>((resolve) => {
    const opening: Cut = new Cut(core, () => resolve(opening));
    opening.start();
  });
  try {
    if (cut.failure !== undefined) throw backupError(cut.failure);
    const storeMs = random.below(BACKUP_STORE_MS_MAX);
    await Promise.all(
      cut.shards.map(async ({ shard }) => {
        for (let cursor: Uint8Array | undefined = EMPTY_BYTES; cursor !== undefined;) {
          const from: Uint8Array = cursor;
          const answer: Answer<BackupPageResult> = await new Promise((done) =>
            cut.page(shard, 0, from, done),
          );
          if (answer.failure !== undefined) throw backupError(answer.failure);
          cursor = answer.value.next;
        }
        await cluster.sleep((storeMs * (shard + 1)) / cut.shards.length);
        cut.release(shard);
      }),
    );
  } finally {
    await new Promise((done) => cut.close(undefined, done));
  }
}

function backupError({ code, message }: ClientFailure): Error {
  return code === 'refused' ? new RefusedError(message) : new UnavailableError(message);
}

const BACKUP_RANGES: MapDescription = {
  shardCount: 3,
  origins: [
    { parent: 0, rule: keyRule(utf8Encode('ballast/103')) },
    { parent: 1, rule: HASH_RULE },
  ],
};

/** A backup of the ballast, as if taken from another cluster with the same shard count, or with key ranges of its own. */
function backupFor({ config, sim }: ApiCluster): RestoreSource {
  const { hasher } = sim.world;
  const description = config.origins === undefined ? { shardCount: config.shards.length } : BACKUP_RANGES;
  const map = new ShardMap(description);
  const all: BackupRecord[] = ballast().map(([key, value]) => ({
    key: utf8Encode(key),
    value: utf8Encode(value),
    version: 1,
    createVersion: 1,
    expiresAt: 0,
  }));
  const recordsOf = (shard: number): BackupRecord[] =>
    all.filter(({ key }) => map.locate(key, hasher).shard === shard);
  return {
    backupId: 'simulated',
    clusterId: 'another',
    ...description,
    shards: map.all().map(({ shard }) => {
      const records = recordsOf(shard);
      const digest = new RecordDigest(hasher);
      for (const record of records) digest.add(record);
      const bytes = records.reduce((sum, { key }) => sum + key.length + VALUE_BYTES, 0);
      return { shard, revision: 1, time: 0, recordDigest: digest.value(), records: records.length, bytes };
    }),
    async *records(shard) {
      yield recordsOf(shard);
    },
    async *systemItems() {},
  };
}
