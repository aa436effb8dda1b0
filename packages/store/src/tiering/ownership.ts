import { must, type Task, utf8Encode } from '@flotilla/base';
import { clusterFormat, isRecoveredFrom, lastRecoveredId, supports } from '@flotilla/wire';
import type { TierContext } from './context.ts';
import { succeeded } from './destination.ts';
import { TaskFailure } from './task.ts';

/** The cluster may read the destination, but not change it. */
export class NotOwner extends TaskFailure {}

/**
 * Writes the marker of a recovered cluster, and ends the task if another has been recovered at least as often. That cluster may
 * refer to objects that this one would delete, and it would delete those that this one uploads. A recovered cluster may be a
 * rehearsal, so it changes nothing until the operator has let it take over.
 *
 * Clusters before format 4 know no claims. A later one stops such copies of itself with the marker of a last recovery.
 */
export function* confirmOwnership({ destination, tiering, clusterId, config }: TierContext): Task {
  const { owner, takenOverBy = owner } = must(tiering(), 'the config of tiering');
  const own = clusterId();
  if (own !== takenOverBy)
    throw new NotOwner(
      `this recovered cluster only reads the destination: if cluster ${takenOverBy} has stopped permanently, run flotilla tier take-over`,
    );
  const prefix = `${owner}/owners/`;
  const markers = [...(yield* destination.listAll(prefix)).keys()];
  const fence = lastRecoveredId(owner);
  const hasClaims = supports(clusterFormat(config()), 'tierClaims');
  for (const id of hasClaims ? [own, fence] : [own]) {
    if (id === owner || markers.includes(id)) continue;
    yield* succeeded<void>(`write ${prefix}${id}`, (done) =>
      destination.put(prefix + id, utf8Encode(id), done),
    );
  }
  if (!hasClaims && markers.includes(fence))
    throw new NotOwner(
      `the destination has been claimed at format 4: stop any other copy of this cluster permanently, then finalize the upgrade or delete ${prefix}${fence}`,
    );
  const other = markers.find(
    (id) => id !== own && id !== fence && isRecoveredFrom(id, owner) && !isRecoveredFrom(own, id),
  );
  if (other === undefined) return;
  throw new NotOwner(
    `the recovered cluster ${other} has taken over the destination: stop one of the two clusters permanently, and if you keep this one, delete ${prefix}${other}`,
  );
}
