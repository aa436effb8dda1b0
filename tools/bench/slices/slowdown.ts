import type { Job, JobResult } from './generator.ts';
import type { Instance, Subject } from './subject.ts';

const STOPPED_PERCENT = 15;
const INTERVAL_MS = 25;

async function runSlowed({ serverPids, generator }: Instance, job: Job): Promise<JobResult> {
  const pids = [generator.pid, ...serverPids];
  const begin = performance.now();
  let stoppedMs = 0;
  // The wait blocks, so that no interrupt can leave the processes stopped.
  using _timer = setInterval(() => {
    for (const pid of pids) process.kill(pid, 'SIGSTOP');
    const stoppedAt = performance.now();
    const dueMs = ((stoppedAt - begin - stoppedMs) * STOPPED_PERCENT) / (100 - STOPPED_PERCENT);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, dueMs - stoppedMs);
    stoppedMs += performance.now() - stoppedAt;
    for (const pid of pids) process.kill(pid, 'SIGCONT');
  }, INTERVAL_MS);
  return await generator.run(job);
}

/** Stops all processes of the subject for 15% of the time. This tests whether the benchmark can detect such a loss. */
export function slowed(subject: Subject): Subject {
  return {
    name: `${subject.name} slowed by ${STOPPED_PERCENT}%`,
    data: subject.data,
    async start(...args) {
      const instance = await subject.start(...args);
      const { serverPids, generator } = instance;
      return { serverPids, generator: { pid: generator.pid, run: (job) => runSlowed(instance, job) } };
    },
  };
}
