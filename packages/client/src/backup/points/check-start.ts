import type { JournalSurvey } from '../../core/index.ts';
import { RefusedError, UnavailableError } from '../../errors.ts';
import type { ArchiveStore } from './catalog.ts';
import { manifestsOf } from './point-chain.ts';

/** An archiver whose last point is more recent counts as running. */
const RUNNING_MS = 300_000;

/** Checks a store that has no backup of this cluster yet, before the archiver changes anything. */
export async function checkStart(
  store: ArchiveStore,
  clusterId: string,
  { shards, time, archivedAt }: JournalSurvey,
): Promise<void> {
  let hasOthers = false;
  for await (const manifest of manifestsOf(store)) {
    if (manifest.clusterId === clusterId) return;
    hasOthers = true;
  }
  if (archivedAt > 0 && time - archivedAt < RUNNING_MS) {
    throw new RefusedError(
      'this cluster is being followed to another destination: check the location, or run `flotilla backup unfollow` first',
      { details: { reason: 'already-followed' } },
    );
  }
  // The empty backup of a replacement cluster would become the latest, which a restore chooses by default.
  if (hasOthers && shards.every(({ records }) => records === 0))
    throw new UnavailableError(
      'the cluster is empty and the destination has backups of another: waiting for a restore or a write',
    );
}
