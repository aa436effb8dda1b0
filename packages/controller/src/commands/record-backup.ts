import { backupLimits, type ClusterConfig, clusterFormat, features } from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import { type Decision, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';

/** Records the backup that completed last. */
export interface RecordBackupCommand {
  readonly kind: 'recordBackup';
  readonly id: string;
  readonly timeMs: number;
}

export const backupCommands: CommandSpecs<RecordBackupCommand> = {
  recordBackup: {
    since: features.backups,
    read: field.all({ id: field.text(backupLimits.idLength, 1), timeMs: field.count }),
    decide: ({ config }, command) => recordBackup(config, command),
  },
};

function recordBackup(config: ClusterConfig, { id, timeMs }: RecordBackupCommand): Decision {
  if (config.extensions?.standby?.role === 'standby' && supports(clusterFormat(config), 'resync'))
    return unchanged(`the cluster has become a standby since backup ${id}`);
  const last = config.extensions?.lastBackup;
  if (last?.id === id && last.timeMs === timeMs) return unchanged(`backup ${id} is already recorded`);
  const cause = `backup ${id} completed`;
  return { kind: 'changed', cause, message: cause, extensions: { lastBackup: { id, timeMs } } };
}
