import type { Job } from './generator.ts';
import type { Subject } from './subject.ts';

const IDLE_PERCENT = 15;

function delayed(job: Job): Job {
  return { ...job, delaySeconds: (job.seconds * IDLE_PERCENT) / (100 - IDLE_PERCENT) };
}

/** The load generator waits for 15% of each timed slice. This tests whether the benchmark can detect such a loss. */
export function slowed(subject: Subject): Subject {
  return {
    name: `${subject.name} slowed by ${IDLE_PERCENT}%`,
    data: subject.data,
    async start(...args) {
      const { serverPids, generator } = await subject.start(...args);
      return { serverPids, generator: { pid: generator.pid, run: (job) => generator.run(delayed(job)) } };
    },
  };
}
