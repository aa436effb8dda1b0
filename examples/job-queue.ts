import { ConflictError, type Db } from '@flotilla/client';

// A work queue for any number of workers. Each job is one key, and a lock on it marks the job as taken.

type Run = (task: string, signal: AbortSignal) => Promise<string>;

/** Runs the first job that no other worker has taken. Returns false if there is none. */
export async function runOneJob(db: Db, run: Run): Promise<boolean> {
  for await (const { key } of db.keys({ prefix: 'job/' })) {
    await using lock = await db.tryLock(key, { ttl: 3_000 });
    // Another worker may have finished the job since the scan.
    const job = lock && (await db.get(key));
    if (lock === undefined || job === undefined) continue;
    const value = await run(job.text(), lock.signal);
    try {
      await db.atomic({
        checks: [lock.check, { key, version: job.version }],
        writes: [
          { type: 'delete', key },
          { type: 'put', key: `result/${key}`, value },
        ],
      });
    } catch (error) {
      // The lock was lost or the job was replaced, so the job runs again.
      if (!(error instanceof ConflictError)) throw error;
    }
    return true;
  }
  return false;
}
