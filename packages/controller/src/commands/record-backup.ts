import type { ClusterConfig } from '@flotilla/wire';
import type { RecordBackupCommand } from './command.ts';
import { type Decision, unchanged } from './decision.ts';

export function recordBackup(config: ClusterConfig, { id, timeMs }: RecordBackupCommand): Decision {
  const last = config.extensions?.lastBackup;
  if (last?.id === id && last.timeMs === timeMs) return unchanged(`backup ${id} is already recorded`);
  const cause = `backup ${id} completed`;
  return { kind: 'changed', cause, message: cause, extensions: { lastBackup: { id, timeMs } } };
}
