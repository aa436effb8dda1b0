import { must, utf8Encode } from '@flotilla/base';
import { isRecoveredFrom } from '@flotilla/wire';
import type { TierContext } from './context.ts';
import { succeeded } from './destination.ts';
import { type Task, TaskFailure } from './task.ts';

/**
 * Writes the marker of a recovered cluster, and ends the task if another has been recovered at least as often. That cluster may
 * refer to objects that this one would delete, and it would delete those that this one uploads. A recovered cluster may be a
 * rehearsal, so it changes nothing until the operator has let it take over.
 */
export function* confirmOwnership({ destination, tiering, clusterId }: TierContext): Task {
  const { owner, takenOverBy = owner } = must(tiering(), 'the config of tiering');
  const own = clusterId();
  if (own !== takenOverBy)
    throw new TaskFailure(
      `this recovered cluster only reads the destination: if cluster ${takenOverBy} has stopped permanently, run flotilla tier take-over`,
    );
  const prefix = `${owner}/owners/`;
  const markers = [...(yield* destination.listAll(prefix)).keys()];
  if (own !== owner && !markers.includes(own)) {
    const name = prefix + own;
    yield* succeeded<void>(`write ${name}`, (done) => destination.put(name, utf8Encode(own), done));
  }
  const other = markers.find((id) => id !== own && isRecoveredFrom(id, owner) && !isRecoveredFrom(own, id));
  if (other === undefined) return;
  throw new TaskFailure(
    `the recovered cluster ${other} has taken over the destination: stop one of the two clusters permanently, and if you keep this one, delete ${prefix}${other}`,
  );
}
