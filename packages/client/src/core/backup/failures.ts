import { BackupStatus, backupLimits } from '@flotilla/wire';
import { type ClientFailure, failure } from '../failure.ts';

function refused(reason: string, message: string): ClientFailure {
  return failure('refused', message, 'not-applied', { reason });
}

export function backupRunning(): ClientFailure {
  return refused(
    'backup-running',
    'another backup of this cluster is running: wait for it to end, or stop it',
  );
}

export function archiverReplaced(): ClientFailure {
  return refused(
    'archiver-replaced',
    'another `flotilla backup follow` has taken over this cluster or stopped its journal: run one at a time',
  );
}

export function journalLost(shard: number): ClientFailure {
  return refused(
    'journal-lost',
    `the journal of shard ${shard} no longer has all changes since the last restore point`,
  );
}

export function coldValueLost(why: string): ClientFailure {
  return refused('cold-value-lost', `${why}; \`flotilla verify --cold\` lists the keys`);
}

export function refusalOf(status: Exclude<BackupStatus, typeof BackupStatus.ok>, gid: number): ClientFailure {
  switch (status) {
    case BackupStatus.superseded:
      return refused('backup-running', 'another backup of this cluster has taken over: run one at a time');
    case BackupStatus.restoring:
      return refused('restoring', 'a restore of the cluster has not finished: see `flotilla status`');
    case BackupStatus.markLost: {
      const silence = `it heard nothing from this client for ${backupLimits.markLife / 1_000} s`;
      const space = 'the data overwritten since the start took too much space';
      const advice = 'check the free disk space of its stores, then back up again';
      return refused(
        'backup-dropped',
        `group ${gid} dropped the backup, because ${silence} or ${space}: ${advice}`,
      );
    }
  }
}
