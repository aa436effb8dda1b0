import type { Db } from '../../../packages/client/src/index.ts';
import { pause } from '../../../test/support/process/waits.ts';
import type { Job, JobResult, LoadGenerator } from '../slices/generator.ts';
import type { Observation } from '../slices/statistics.ts';
import type { Instance } from '../slices/subject.ts';
import { PREFIX, records, type Workload } from './workloads.ts';

/** Variants of one running cluster, which `interleave` compares like separate subjects. */

/** A group allows a burst of openings after a pause. The readers use it up before the writers start. */
const LEAD_SECONDS = 0.5;
/** Enough keys to reach every group. */
const CHECKED_KEYS = 100;

/** A job without a duration only wakes the groups, and runs unchanged. */
function variantOf(instance: Instance, runTimed: (job: Job) => Promise<JobResult>): Instance {
  const { generator } = instance;
  const run = (job: Job): Promise<JobResult> => (job.seconds === 0 ? generator.run(job) : runTimed(job));
  return { ...instance, generator: { pid: generator.pid, run } };
}

/** Each slice is one whole scan, however long that takes. */
export function scanning(instance: Instance, workload: Workload): Instance {
  return variantOf(instance, () =>
    instance.generator.run({ workload, callers: 1, seconds: 0, operations: 1 }),
  );
}

export function withOpenSnapshot(instance: Instance, db: Db): Instance {
  return variantOf(instance, async (job) => {
    await using snapshot = await db.snapshot({ prefix: PREFIX });
    const result = await instance.generator.run(job);
    // This fails if a store has dropped the snapshot, after which the writers would have saved no records.
    await snapshot.getMany(Array.from({ length: CHECKED_KEYS }, (_, number) => records.keyAt(number)));
    return result;
  });
}

/** Appends the readers' openings and seconds in each slice to `openings`. */
export function withLoopingReaders(
  instance: Instance,
  readers: LoadGenerator,
  callers: number,
  openings: Observation[],
): Instance {
  return variantOf(instance, async (job) => {
    const seconds = LEAD_SECONDS + job.seconds;
    const [read, written] = await Promise.all([
      readers.run({ workload: 'openAndClose' satisfies Workload, callers, seconds, operations: 0 }),
      pause(1_000 * LEAD_SECONDS).then(() => instance.generator.run(job)),
    ]);
    openings.push([read.latenciesUs.length, read.seconds]);
    return written;
  });
}
