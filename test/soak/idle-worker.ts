import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { until } from '../support/process/waits.ts';
import { type Context, together } from './context.ts';

const RECORDS = 200;
const VALUE_BYTES = 50_000;
/** The thread ends after 90 s without a job. */
const TIMEOUT_MS = 200_000;

function workersOf(pid: number): number {
  const nameOf = (thread: string): string => {
    try {
      return readFileSync(`/proc/${pid}/task/${thread}/comm`, 'latin1');
    } catch {
      return '';
    }
  };
  return readdirSync(`/proc/${pid}/task`).filter((thread) => nameOf(thread).startsWith('WorkerThread'))
    .length;
}

/** The worker thread of an idle store ends, and starts again for the next flush. The main cluster never rests that long. */
export function idleWorker({ deployment }: Context): Promise<void> {
  return deployment.withSeparateCluster(async (db, _, pid) => {
    const values = new Map<string, Buffer>();
    const writeAndFlush = async (): Promise<void> => {
      await together(RECORDS, async (at) => {
        const value = randomBytes(VALUE_BYTES);
        values.set(`rested/${at}`, value);
        await db.put(`rested/${at}`, value);
      });
      await db.admin.compact('s1');
      await until('the start of the worker thread', () => workersOf(pid) > 0);
    };
    await writeAndFlush();
    await until('the end of the worker thread', () => workersOf(pid) === 0, TIMEOUT_MS);
    await writeAndFlush();
    for (const [key, value] of values) assert.deepEqual(Buffer.from((await db.get(key))?.value ?? []), value);
    assert(!JSON.stringify((await db.admin.status()).problems).includes('thread'));
  });
}
