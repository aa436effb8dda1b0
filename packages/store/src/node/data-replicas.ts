import type { Replica } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';

/** A replica of a data group. A snapshot replaces its state machine, so do not keep `machine` across turns. */
export type DataReplica = Replica & { readonly machine: DataGroup };

export function isDataReplica(replica: Replica | undefined): replica is DataReplica {
  return replica?.machine instanceof DataGroup;
}
