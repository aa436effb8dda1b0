import type { StoreId } from '@flotilla/base';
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
