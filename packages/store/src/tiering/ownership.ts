import { must, utf8Encode } from '@flotilla/base';
import type { TierContext } from './context.ts';
import { succeeded } from './destination.ts';
import { type Task, TaskFailure } from './task.ts';

/**
 * Ends the task if a recovered cluster has taken over the destination. That cluster may refer to objects that this one would
 * delete, and it would delete those that this one uploads. Otherwise this writes the cluster's own marker, if it needs one.
 */
export function* confirmOwnership({ destination, tiering, clusterId }: TierContext): Task {
  const { owner, recoveries } = must(tiering(), 'the config of tiering');
  const prefix = `${owner}/owners/`;
  const markers = [...(yield* destination.listAll(prefix)).keys()].map(Number);
  const later = markers.find((marker) => marker > recoveries);
  if (later !== undefined) {
    const what = `a recovered cluster has taken over the destination (see ${prefix}${later})`;
    throw new TaskFailure(`${what}: this cluster must no longer be used`);
  }
  if (recoveries === 0 || markers.includes(recoveries)) return;
  const name = `${prefix}${recoveries}`;
  yield* succeeded<void>(`write ${name}`, (done) => destination.put(name, utf8Encode(clusterId()), done));
}
