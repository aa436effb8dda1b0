import { isPoint, LATEST, type Model, select } from '@flotilla/client/internal/timelines';

interface FirstPoint {
  /** Undefined while the archiver has yet to write one. */
  readonly id: string | undefined;
  readonly notes: readonly string[];
}

/** Chooses what an empty standby loads, as `restore --at latest` does. A destination without any backup is an error. */
export function chooseFirstPoint(model: Model, timeline: string | undefined): FirstPoint {
  const { backups, location } = model;
  if (backups.length > 0 && backups.every(({ state }) => state === 'incomplete'))
    return { id: undefined, notes: [`waiting for the first backup in ${location} to complete`] };
  const { chosen, warnings } = select(model, { time: LATEST, timeline });
  if (isPoint(chosen)) return { id: chosen.id, notes: warnings };
  const note = `waiting for a restore point after backup ${chosen.id}: the primary's archiver must run with --heartbeat`;
  return { id: undefined, notes: [note] };
}
