import { BackupError } from '@flotilla/client';
import {
  currentAmong,
  isPoint,
  MissingFileError,
  type Model,
  select,
  successorText,
} from '@flotilla/client/internal/timelines';

interface FirstPoint {
  /** Undefined while the archiver has yet to write one. */
  readonly id: string | undefined;
  readonly notes: readonly string[];
}

function waitingFor(what: string): FirstPoint {
  return { id: undefined, notes: [`waiting for ${what}`] };
}

function latestPoint(model: Model, timeline: string | undefined): FirstPoint {
  const { chosen, warnings } = select(model, { timeline });
  if (isPoint(chosen)) return { id: chosen.id, notes: warnings };
  return waitingFor(
    `a restore point after backup ${chosen.id}: the primary's archiver must run with --heartbeat`,
  );
}

/** A cluster's ID names its timeline. Until the cluster has a backup, the command waits or refuses as it does without a name. */
export function timelineOf({ timelines }: Model, clusterId: string | undefined): string | undefined {
  const hasBackup = timelines.some(({ chains }) =>
    chains.some(({ backup }) => backup.clusterId === clusterId),
  );
  return hasBackup ? clusterId : undefined;
}

/** Chooses what an empty standby loads, as `restore` does. A destination without any backup is an error. */
export function chooseFirstPoint(model: Model, timeline: string | undefined): FirstPoint {
  const { backups, location, timelines } = model;
  const incomplete = backups.filter(({ state }) => state === 'incomplete').map(({ id }) => id);
  if (backups.length > 0 && incomplete.length === backups.length)
    return waitingFor(`the first backup in ${location} to complete`);
  const [replaced, ...others] = currentAmong(timelines).map(successorText);
  if (timeline === undefined && replaced !== undefined && others.length === 0)
    return waitingFor(
      `a backup of the new primary: ${replaced}. Start its archiver, or follow the destination that it uses`,
    );
  try {
    return latestPoint(model, timeline);
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    if (error.cause instanceof MissingFileError)
      return waitingFor(`the files of the latest backup: ${error.cause.message}`);
    // Throws again unless an incomplete backup was the cause.
    latestPoint(
      { ...model, unplaced: model.unplaced.filter(({ backup }) => backup.state !== 'incomplete') },
      timeline,
    );
    return waitingFor(
      `backup ${incomplete.join(' or ')} to complete. If it has failed, move its directory away`,
    );
  }
}
