import type { Replica } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';
import { SERVED_FORMAT } from '@flotilla/wire';

/** A replica of a data group. A snapshot replaces its state machine, so do not keep `machine` across turns. */
export type DataReplica = Replica & { readonly machine: DataGroup };

export function isDataReplica(replica: Replica | undefined): replica is DataReplica {
  return replica?.machine instanceof DataGroup;
}

/** Like {@link isLedGroup}, for the drivers that a migration needs. They must check the group's format themselves. */
export function isLedAtAnyFormat(replica: Replica | undefined): replica is DataReplica {
  return replica?.isServing === true && isDataReplica(replica);
}

/**
 * Whether a driver may act on the replica: it leads a data group, has applied all entries of earlier terms, and has
 * reached `SERVED_FORMAT`. A new or migrated group reaches that format after the config.
 */
export function isLedGroup(replica: Replica | undefined): replica is DataReplica {
  return isLedAtAnyFormat(replica) && replica.machine.format >= SERVED_FORMAT;
}

/** Selects the replicas that satisfy {@link isLedGroup}. Each is tested when the caller reaches it. */
export function* ledGroups(replicas: Iterable<Replica>): Generator<DataReplica> {
  for (const replica of replicas) if (isLedGroup(replica)) yield replica;
}

/** Whether a restore or a demotion keeps clients from a shard. */
export function isClosed(machine: DataGroup, shard: number): boolean {
  return machine.restoring(shard) !== undefined || machine.standby(shard)?.role === 'demoted';
}
