import type { Host, Replica } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';
import type { GroupRecord } from '@flotilla/wire';

/** A data group that this store leads and whose entries from earlier terms are all applied. */
export interface LedGroup {
  readonly replica: Replica;
  readonly machine: DataGroup;
}

/** Returns undefined unless this store leads this incarnation of the group. */
export function ledGroupOf(host: Host, group: GroupRecord | undefined): LedGroup | undefined {
  if (group === undefined) return undefined;
  const replica = host.replica(group.gid);
  if (replica === undefined || !replica.isServing || replica.group.incarnation !== group.incarnation) {
    return undefined;
  }
  const { machine } = replica;
  return machine instanceof DataGroup ? { replica, machine } : undefined;
}
