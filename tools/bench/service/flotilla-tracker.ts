import { z } from 'zod';
import type { Db } from '../../../packages/client/src/index.ts';
import { batchesOf } from './service.ts';
import { PAGE_SIZE, type Tracker, type TrackerSettings } from './tracker.ts';

/** The tracker on a collection, whose schema validates every record. */

const LOAD_BATCH = 200;
const LOADS_AT_ONCE = 8;
/** A build stops this long after the last update of a slice. */
const IDLE_MS = 50;

const schema = z.object({
  tenant: z.int(),
  number: z.int(),
  title: z.string(),
  body: z.string(),
  status: z.enum(['open', 'closed']),
  assignee: z.string().nullable(),
  updatedAt: z.int(),
});
const shape = { schema, partition: 'tenant', key: 'number' } as const;
const indexes = {
  byTime: ['updatedAt'],
  byStatus: ['status', 'updatedAt'],
  byAssignee: ['assignee', 'updatedAt'],
} as const;

/** Returns a function that keeps a fourth index being built or dropped for as long as it is called. */
function builder(db: Db): () => void {
  const issues = db.collection('issues', { ...shape, indexes: { byTitle: ['title'] } });
  let idle: NodeJS.Timeout | undefined;
  const build = async (signal: AbortSignal): Promise<void> => {
    try {
      for (;;) {
        await issues.buildIndexes({ signal });
        await issues.dropIndex('byTitle', { signal });
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  };
  return () => {
    if (idle !== undefined) return void idle.refresh();
    const stop = new AbortController();
    idle = setTimeout(() => {
      idle = undefined;
      stop.abort();
    }, IDLE_MS);
    void build(stop.signal);
  };
}

export function flotillaTracker(db: Db, variant?: TrackerSettings['variant']): Tracker {
  const issues = db.collection('issues', { ...shape, indexes });
  const keepBuilding = variant === 'building' ? builder(db) : undefined;
  return {
    async load(all) {
      for (const batches of batchesOf(batchesOf(all, LOAD_BATCH), LOADS_AT_ONCE))
        await Promise.all(
          batches.map((batch) =>
            db.transaction((tx) => Promise.all(batch.map((issue) => issues.in(tx).insert(issue)))),
          ),
        );
    },
    page: (tenant, cursor) =>
      issues.list(
        'byStatus',
        { tenant, status: 'closed' },
        { reverse: true, limit: PAGE_SIZE, cursor: cursor as string | undefined },
      ),
    insert: (issue) => issues.insert(issue),
    update(tenant, number, updatedAt) {
      keepBuilding?.();
      return issues.update({ tenant, number }, { updatedAt });
    },
  };
}
