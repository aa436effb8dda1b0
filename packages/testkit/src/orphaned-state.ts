import { groupNameText, sameGroup } from '@flotilla/base';
import { DataGroup, readShardNames, ShardState } from '@flotilla/kv';
import type { ClusterConfig } from '@flotilla/wire';
import type { ExtentModel } from './checkers/moves/extent-model.ts';
import type { SimStore } from './world/sim-store.ts';
import {
  copyOf,
  isHostRecord,
  isTransactionItem,
  recordedShardOf,
  recordKeyOf,
  replicaOf,
  shardOf,
} from './world/state-keys.ts';

/**
 * Describes the group and shard state that a store should no longer have once all moves have finished, one
 * sentence per finding. Returns an empty string if there is none.
 */
export function findLeftovers(store: SimStore, config: ClusterConfig, extents: ExtentModel): string {
  return [...shardLeftovers(store, config), ...storedLeftovers(store, config, extents)]
    .map((what) => `${store.id}: ${what}. `)
    .join('');
}

/**
 * Yields the shard state that a store should no longer have. A group must serve its own shards at their current
 * epoch, keep at most a fence for the others, and have no open transactions or marks.
 */
function* shardLeftovers({ node, losses }: SimStore, config: ClusterConfig): Generator<string> {
  for (const { machine, group, raftId } of node?.host.replicas() ?? []) {
    if (!(machine instanceof DataGroup) || losses.hasLost(group, raftId)) continue;
    const { intents, decisions } = machine.transactions.open();
    for (const { shard } of intents) yield `an intent locks keys of shard ${shard}`;
    for (const { shard } of decisions) yield `a decision remains in shard ${shard}`;
    if (machine.backups.usage().marks > 0) yield `group ${groupNameText(group)} has marks of a backup`;
    for (const [number, { owner, epoch }] of config.shards.entries()) {
      const shard = machine.shard(number);
      const where = `group ${groupNameText(group)}, shard ${number}`;
      if (owner === group.gid) {
        if (shard?.state !== ShardState.serving) yield `${where} is not served`;
        else if (shard.epoch !== epoch) yield `${where} is served at epoch ${shard.epoch}, not ${epoch}`;
      } else if ((shard?.state ?? ShardState.absent) !== ShardState.absent) {
        yield `${where} is still in state ${shard?.state}`;
      }
      if (shard?.split !== undefined) yield `${where} has the halves of a split`;
      if (shard?.openExport !== undefined) yield `${where} has an export of move ${shard.openExport.moveId}`;
    }
  }
}

/**
 * Finds unused tables, records outside their shard's extent, and keys of removed replicas, of transactions, and of shard
 * copies that no shard record references.
 */
function* storedLeftovers(store: SimStore, config: ClusterConfig, extents: ExtentModel): Generator<string> {
  const { state, stateDisk, log, node, losses } = store;
  const stored = new Map<string, number>();
  const named = new Set<string>();
  const lost = log
    .replicas()
    .filter(({ group, raftId, removed }) => !removed && losses.hasLost(group, raftId));
  const isLost = (key: Uint8Array): boolean => {
    const replica = replicaOf(key);
    return replica !== undefined && lost.some((record) => sameGroup(record.group, replica.group));
  };
  yield* stateDisk.leftovers();
  state.scan(new Uint8Array(0), undefined, (key, value) => {
    const replica = replicaOf(key);
    if (replica === undefined || isLost(key)) return true;
    const { group, generation } = replica;
    const name = `group ${groupNameText(group)}`;
    const isConfigured = [config.controller, ...config.groups].some((each) => sameGroup(each, group));
    if (!isConfigured || node?.host.replica(group.gid)?.generation !== generation) {
      count(stored, `generation ${generation} of ${name}`);
      return true;
    }
    if (group.gid === 0 || isHostRecord(key)) return true;
    const shard = shardOf(group.gid, key);
    if (shard !== undefined) {
      const record = recordKeyOf(group.gid, key);
      if (record !== undefined && !extents.holds(shard, record.name))
        count(stored, `shard ${shard} in ${name}, outside its extent`);
      if (isTransactionItem(key)) count(stored, `the transactions of shard ${shard} in ${name}`);
      count(stored, `copy ${copyOf(key)} of shard ${shard} in ${name}`);
      return true;
    }
    const recorded = recordedShardOf(key);
    const copies = recorded === undefined ? [] : readShardNames(value).copies;
    for (const copy of copies) named.add(`copy ${copy} of shard ${recorded} in ${name}`);
    return true;
  });
  for (const [what, keys] of stored) if (!named.has(what)) yield `${keys} orphaned keys remain in ${what}`;
}

function count(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}
