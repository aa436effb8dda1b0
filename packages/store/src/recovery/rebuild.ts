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
import type { Rebuild, RecoveryPlan } from './plan.ts';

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
  const { logStore, stateStore, hasher } = store;
  const { group, generation, index } = rebuild;
  const machine = offlineMachine(store, rebuild, plan.config);
  if (rebuild.isEmpty) machine.load();
  else replayReplica(store, recordOf(logStore, group), machine);
  if (machine instanceof DataGroup) {
    const { config } = plan;
    const doublings = config.extensions?.doubling === undefined ? 0 : 1;
    const depth = (config.depth ?? 0) + doublings;
    if (depth > 0) {
      // A group of format 1, as an empty one is, would not load the depths of its shards.
      machine.apply(index, upgradeEntry(clusterFormat(config)), undefined);
      machine.flush();
    }
    // A copy that has yet to split has the number of its lower half.
    const owned = plan.shards.filter(
      ({ shard, owner, splitsBehind }) =>
        owner === group.gid && (splitsBehind === undefined || shard < config.shards.length),
    );
    assignShards(
      { store: stateStore, prefix: machinePrefix(group, generation), hasher },
      [...machine.shards()].map(({ shard }) => shard),
      {
        epochs: new Map(owned.map(({ shard, epoch, splitsBehind = 0 }) => [shard, epoch - splitsBehind])),
        depth,
        fence: config.number - doublings,
        revision: plan.revisionFloor,
        index,
      },
    );
  } else {
    machine.force(plan.clusterId, plan.config);
  }
  putForcedMeta(stateStore, rebuild);
}
