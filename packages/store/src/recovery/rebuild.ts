import { type StoreId, sameGroup } from '@flotilla/base';
import {
  forcedLogWrites,
  machinePrefix,
  putForcedMeta,
  recordOf,
  replayReplica,
  storedMeta,
} from '@flotilla/host';
import { assignShards, DataGroup, upgradeEntry } from '@flotilla/kv';
import { clusterFormat, sameReplicas } from '@flotilla/wire';
import { saveConfig } from '../config/holder.ts';
import { type OfflineStore, offlineMachine, type WritableOfflineStore } from './offline-store.ts';
import { settleTransactions } from './offline-transactions.ts';
import type { Rebuild, RecoveryPlan } from './plan.ts';
import { historyIn } from './recovered-map.ts';

/**
 * Carries out a plan on one stopped store: one state commit, then one log commit. Each step checks whether it has been
 * done, so the call can be repeated after a crash. The store must not start in between.
 */
export function rebuildStore(
  store: WritableOfflineStore,
  storeId: StoreId,
  plan: RecoveryPlan,
  done: (failure: Error | undefined) => void,
): void {
  const { logStore, stateStore } = store;
  const rebuilds = plan.groups.flatMap(({ rebuild }) => (rebuild?.storeId === storeId ? [rebuild] : []));
  for (const rebuild of rebuilds) {
    const meta = storedMeta(stateStore, rebuild.group, rebuild.generation);
    if (meta === undefined || !sameReplicas(meta.members, rebuild.voters)) rewriteState(store, rebuild, plan);
  }
  saveConfig(stateStore, plan.config);
  stateStore.commit((failure) => {
    const isWritten = ({ group, raftId }: Rebuild): boolean =>
      logStore.replicas().some((record) => sameGroup(record.group, group) && record.raftId === raftId);
    const writes = rebuilds.flatMap((rebuild) =>
      isWritten(rebuild) ? [] : forcedLogWrites(logStore, rebuild),
    );
    if (failure !== undefined || writes.length === 0) done(failure);
    else logStore.commit(writes, done);
  }, 'soon');
}

function rewriteState(store: OfflineStore, rebuild: Rebuild, plan: RecoveryPlan): void {
  const machine = offlineMachine(store, rebuild, plan.config);
  if (rebuild.isEmpty) machine.load();
  else replayReplica(store, recordOf(store.logStore, rebuild.group), machine);
  if (machine instanceof DataGroup) rewriteShards(store, machine, rebuild, plan);
  else machine.force(plan.clusterId, plan.config);
  putForcedMeta(store.stateStore, rebuild);
}

function rewriteShards(
  store: OfflineStore,
  machine: DataGroup,
  { group, generation, index }: Rebuild,
  { config, shards, revisionFloor, committed }: RecoveryPlan,
): void {
  const prefix = machinePrefix(group, generation);
  const doublings = config.extensions?.doubling === undefined ? 0 : 1;
  const depth = (config.depth ?? 0) + doublings;
  const position = { fence: config.number - doublings, revision: revisionFloor, index };
  if (depth > 0 || config.origins !== undefined) {
    // A group of format 1, as an empty one is, would not load the depths of its shards.
    machine.apply(index, upgradeEntry(clusterFormat(config)), undefined);
    machine.flush();
  }
  if (committed !== undefined) settleTransactions({ store, prefix, machine }, new Set(committed), position);
  // A copy that has yet to split has the number of its lower half.
  const owned = shards.filter(
    ({ shard, owner, splitsBehind }) =>
      owner === group.gid && (splitsBehind === undefined || shard < config.shards.length),
  );
  const epochs = new Map(owned.map(({ shard, epoch, splitsBehind = 0 }) => [shard, epoch - splitsBehind]));
  const ranges =
    config.origins &&
    new Map(
      owned.map(({ shard, source, condition }) => [
        shard,
        { ...historyIn(config, shard), source, isEmpty: condition === 'lost' },
      ]),
    );
  assignShards(
    { store: store.stateStore, prefix, hasher: store.hasher },
    [...machine.shards()].map(({ shard }) => shard),
    { ...position, epochs, depth, ranges },
  );
}
