import { CorruptionError, DecodeError } from '@flotilla/base';
import { ControllerGroup } from '@flotilla/controller';
import { isNewerFormat, machinePrefix } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';
import type { ControlCodec, Hasher, LogReader, LogStore, ReplicaRecord, StateStore } from '@flotilla/ports';
import { type ClusterConfig, initialShardCount, limits } from '@flotilla/wire';
import { ConfigHolder } from '../config/holder.ts';

/** The storage of a stopped store. */
export interface OfflineStore {
  readonly logStore: LogReader;
  readonly stateStore: StateStore;
  readonly hasher: Hasher;
  readonly codec: ControlCodec;
}

export interface WritableOfflineStore extends OfflineStore {
  readonly logStore: LogStore;
}

/** The newest config that the store has saved; number 0 if none. */
export function savedConfig({ stateStore }: OfflineStore): ClusterConfig {
  const holder = new ConfigHolder(stateStore, () => {});
  holder.load();
  return holder.config;
}

/** Returns the replica's state machine, not yet loaded. It writes only to the open transaction. */
export function offlineMachine(
  { stateStore, hasher, codec }: OfflineStore,
  { group, generation }: Pick<ReplicaRecord, 'group' | 'generation'>,
  config: ClusterConfig,
): ControllerGroup | DataGroup {
  const store = withoutRelease(stateStore);
  const prefix = machinePrefix(group, generation);
  if (group.gid === 0) return new ControllerGroup({ store, prefix, codec });
  const shardCount = initialShardCount(config) || limits.shardCountMax;
  return new DataGroup({ gid: group.gid, store, prefix, hasher, shardCount });
}

/** A release is not transactional. The store repeats it when it next starts. */
function withoutRelease(store: StateStore): StateStore {
  return {
    get: (key) => store.get(key),
    scan: (...range) => store.scan(...range),
    put: (key, value) => store.put(key, value),
    delete: (key) => store.delete(key),
    deleteRange: (from, to) => store.deleteRange(from, to),
    beforeCommit: (writeBack) => store.beforeCommit(writeBack),
    commit: (done, urgency) => store.commit(done, urgency),
    get pendingBytes() {
      return store.pendingBytes;
    },
    snapshot: () => store.snapshot(),
    release: () => {},
  };
}

/** Returns the message of an error that means corrupt data, and throws any other. Data of a newer format is intact. */
export function corruptionOf(error: unknown): string {
  const isCorruption =
    error instanceof CorruptionError || (error instanceof DecodeError && !isNewerFormat(error));
  if (!isCorruption) throw error;
  return error.message;
}
