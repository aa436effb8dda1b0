import type { StoreId } from '@flotilla/base';
import type { HostStats } from '@flotilla/host';
import type { DiskSpace } from '@flotilla/ports';
import type { StatusProblem } from '@flotilla/wire';

export function diskConditions(storeId: StoreId, disk: DiskSpace): StatusProblem[] {
  if (disk.isExhausted?.() !== true) return [];
  return [
    {
      severity: 'warning',
      what: `store ${storeId} has used up its disk reserve: groups that it leads refuse deletes too`,
      evidence: 'its log or its state has no space left to write to',
      next: 'remove other files from its volume or enlarge the volume; it resumes without a restart',
      command: '',
    },
  ];
}

export function backlogConditions(
  storeId: StoreId,
  { isBacklogFull, isBacklogLarge }: HostStats,
): StatusProblem[] {
  if (isBacklogFull !== true && isBacklogLarge !== true) return [];
  const [effect, cause] =
    isBacklogFull === true
      ? ['receives new writes only where a quorum needs it', 'it has no space for more unapplied entries']
      : ['cannot serve as a leader', 'it applies entries more slowly than it receives them'];
  return [
    {
      severity: 'warning',
      what: `store ${storeId} is too far behind, and ${effect}`,
      evidence: `${cause}; if another store fails, reads and writes can wait until this one has caught up`,
      next: 'stop no other store; reduce the write rate, or use a faster or larger disk',
      command: 'iostat -x 1',
    },
  ];
}
