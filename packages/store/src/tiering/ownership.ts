import { must, type Task, utf8Encode } from '@flotilla/base';
import { isRecoveredFrom, lastRecoveredId } from '@flotilla/wire';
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
 * A copy of the cluster may still run at a format below 4, which has no claims. The marker of a last recovery stops it.
 */
export function* confirmOwnership({ destination, tiering, clusterId }: TierContext): Task {
  const { owner, takenOverBy = owner } = must(tiering(), 'the config of tiering');
  const own = clusterId();
  if (own !== takenOverBy)
    throw new NotOwner(
      `this recovered cluster only reads the destination: if cluster ${takenOverBy} has stopped permanently, run flotilla tier take-over`,
    );
  const prefix = `${owner}/owners/`;
  const markers = [...(yield* destination.listAll(prefix)).keys()];
  const fence = lastRecoveredId(owner);
  for (const id of [own, fence]) {
    if (id === owner || markers.includes(id)) continue;
    yield* succeeded<void>(`write ${prefix}${id}`, (done) =>
      destination.put(prefix + id, utf8Encode(id), done),
    );
  }
  const other = markers.find(
    (id) => id !== own && id !== fence && isRecoveredFrom(id, owner) && !isRecoveredFrom(own, id),
  );
  if (other === undefined) return;
  throw new NotOwner(
    `the recovered cluster ${other} has taken over the destination: stop one of the two clusters permanently, and if you keep this one, delete ${prefix}${other}`,
  );
}
