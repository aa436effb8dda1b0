import type { Replica } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';

/** A replica of a data group. A snapshot replaces its state machine, so do not keep `machine` across turns. */
export type DataReplica = Replica & { readonly machine: DataGroup };

export function isDataReplica(replica: Replica | undefined): replica is DataReplica {
  return replica?.machine instanceof DataGroup;
}

/** Whether the replica leads a data group and has applied all entries of earlier terms, so that a driver may act on it. */
export function isLedGroup(replica: Replica | undefined): replica is DataReplica {
  return replica?.isServing === true && isDataReplica(replica);
}

/** Selects the replicas that satisfy {@link isLedGroup}. Each is tested when the caller reaches it. */
export function* ledGroups(replicas: Iterable<Replica>): Generator<DataReplica> {
  for (const replica of replicas) if (isLedGroup(replica)) yield replica;
}

/** Whether a restore or a demotion keeps clients from a shard. */
export function isClosed(machine: DataGroup, shard: number): boolean {
  return machine.restoring(shard) !== undefined || machine.standby(shard)?.role === 'demoted';
}
