import { binaryText, resultOf, runTask, type StoreId, type Task } from '@flotilla/base';
import {
  LISTED_QUEUES_MAX,
  oldestFirst,
  type QueueList,
  type QueueReport,
  queueReport,
} from '@flotilla/wire/internal/work-queues';
import { success } from '../admin/replies.ts';
import type { Survey } from '../admin/survey.ts';
import type { Access } from '../auth/access.ts';
import { Level } from '../auth/rights.ts';
import { maySeeQueue } from '../auth/rules.ts';
import type { FeatureContext } from '../node/context.ts';
import type { QueueMeter } from './queue-meter.ts';

/** How long a list waits for the stores that are still counting. */
const WAIT_MS = 3_000;
const RETRY_MS = 100;
/** Precedes the first survey, so that the pass that it starts is newer than the list even if later surveys travel longer. */
const MARGIN_MS = 10;
/** After that wait, a store reports its previous counts up to this age. A slow store would otherwise be in no list. */
const PREVIOUS_AGE_MS_MAX = 60_000;

/** Lists the work queues of all stores. */
export class QueueListing {
  readonly #context: FeatureContext;
  readonly #survey: Survey<QueueReport>;

  constructor(context: FeatureContext, meter: QueueMeter) {
    this.#context = context;
    this.#survey = context.surveys.define('queues', queueReport, ({ isLast, waitedMs }) => {
      // A store of 0.8.0 does not say how long it has waited.
      const isCurrent = typeof waitedMs === 'number' ? meter.beganWithin(waitedMs) : meter.refresh();
      if (!isCurrent) meter.refresh();
      const hasCounts = isCurrent || (isLast === true && meter.ageMs <= PREVIOUS_AGE_MS_MAX);
      if (!hasCounts) return { reading: undefined };
      const { queues, isTruncated, ...rest } = meter.latest();
      const isCut = isTruncated || queues.length > LISTED_QUEUES_MAX;
      // Previous counts lack the queues that are newer, so their shards count as unread.
      const shards = isCurrent ? rest.shards : [];
      return { reading: { ...rest, shards, queues: queues.slice(0, LISTED_QUEUES_MAX), isTruncated: isCut } };
    });
    context.admin.serveAtCaller('listQueues', ({ reply }, { access }) =>
      this.list(access, (list) => reply(success(list))),
    );
  }

  /** A monitor receives the figures of all queues. Other users receive only the queues whose names they may see. */
  list(caller: Access, done: (list: QueueList) => void): void {
    runTask(this.#collect(), {
      done: (readings) => {
        const { rights } = caller;
        // Two stores can report a shard while its leader changes. The later report counts.
        const all = new Map(
          readings.flatMap(({ queues }) => queues).map((queue) => [binaryText(queue.prefix), queue]),
        );
        const queues = [...all.values()]
          .map((queue) => (maySeeQueue(rights, queue.prefix) ? queue : { ...queue, prefix: undefined }))
          .filter(({ prefix }) => prefix !== undefined || rights.level >= Level.monitor)
          .sort(oldestFirst);
        const read = new Set(readings.flatMap(({ shards }) => shards));
        const { shards } = this.#context.config();
        done({
          queues: queues.slice(0, LISTED_QUEUES_MAX),
          unreadShards: shards.filter(({ owner }, shard) => owner !== 0 && !read.has(shard)).length,
          partlySearchedShards: readings.reduce((sum, each) => sum + each.partlySearchedShards, 0),
          isTruncated: queues.length > LISTED_QUEUES_MAX || readings.some(({ isTruncated }) => isTruncated),
        });
      },
    });
  }

  /** A survey does not wait, so it is repeated for the stores that have only begun to count. */
  *#collect(): Task<Reading[]> {
    const { now, timers } = this.#context;
    const startMs = now();
    yield* resultOf((done) => timers.set(MARGIN_MS, done));
    const readings = new Map<StoreId, Reading>();
    let counting: StoreId[] | undefined;
    for (;;) {
      const waitedMs = Math.floor(now() - startMs);
      const isLast = waitedMs >= WAIT_MS;
      const reports = yield* resultOf<ReadonlyMap<StoreId, QueueReport>>((done) =>
        this.#survey({ isLast, waitedMs }, done, counting),
      );
      for (const [storeId, { reading }] of reports) if (reading !== undefined) readings.set(storeId, reading);
      counting = [...reports.keys()].filter((storeId) => !readings.has(storeId));
      if (counting.length === 0 || isLast) return [...readings.values()];
      yield* resultOf((done) => timers.set(RETRY_MS, done));
    }
  }
}

type Reading = NonNullable<QueueReport['reading']>;
