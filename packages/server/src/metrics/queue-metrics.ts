import { isUtf8 } from 'node:buffer';
import { type Metric, utf8Decode } from '@flotilla/base';
import type { QueueFigures } from '@flotilla/wire/internal/work-queues';
import { area, type MetricArea, type StoreReadings } from './metric-area.ts';

/** The metrics of the work queues that a store leads. `/metrics` needs no credential, so it has only their totals. */

type Queues = StoreReadings['ledQueues']['queues'];

const STATES = ['due', 'delayed', 'running', 'failed'] as const;

function total(queues: Queues, numberOf: (queue: QueueFigures) => number): number {
  return queues.reduce((sum, queue) => sum + numberOf(queue), 0);
}

export const queueTotals: MetricArea = area('Work queues', [
  [
    'queues',
    'Work queues in the shards that this store leads.',
    ({ ledQueues: { queues } }) => queues.length,
  ],
  [
    'queues_jobs',
    'Jobs in these queues. Each count of a queue stops at a limit, so the sum can be a lower bound.',
    ({ ledQueues: { queues } }) =>
      STATES.map((state) => [state, total(queues, (queue) => queue[state])] as const),
    'state',
  ],
  [
    'queues_capped',
    'Queues with a count that has reached its limit.',
    ({ ledQueues: { queues } }) =>
      total(queues, (queue) => Number(STATES.some((state) => queue[state] >= queue.countMax))),
  ],
  [
    'queues_incomplete',
    '1 if these figures may lack queues, because a group has more than it counts, or a shard was only partly searched.',
    ({ ledQueues }) => Number(ledQueues.isTruncated || ledQueues.partlySearchedShards > 0),
  ],
  [
    'queues_truncated',
    '1 if a group that this store leads has more queues than it counts.',
    ({ ledQueues }) => Number(ledQueues.isTruncated),
  ],
  [
    'queues_oldest_due_seconds',
    'How long the oldest due job of these queues has been due; 0 if there is none. Absent on a standby, which runs no jobs.',
    ({ ledQueues: { queues }, stats }) =>
      stats.standby?.isClosed === true ? [] : (queues[0]?.oldestDueMs ?? 0) / 1_000,
  ],
]);

function byQueue(name: string, help: string, numberOf: (queue: QueueFigures) => number): Metric<Queues> {
  const labelOf = (prefix: Uint8Array): string =>
    isUtf8(prefix) ? utf8Decode(prefix) : `0x${prefix.toHex()}`;
  return {
    name: `flotilla_queue_${name}`,
    kind: 'gauge',
    help,
    label: 'queue',
    read: (queues) => queues.map((queue) => [labelOf(queue.prefix), numberOf(queue)] as const),
  };
}

/** The metrics of `/metrics/queues`. */
export const namedQueueMetrics: readonly Metric<Queues>[] = [
  byQueue('due_jobs', 'Jobs that wait for a worker.', ({ due }) => due),
  byQueue('delayed_jobs', 'Jobs that wait for their delay or backoff.', ({ delayed }) => delayed),
  byQueue('running_jobs', 'Jobs that a worker has claimed.', ({ running }) => running),
  byQueue('failed_jobs', 'Jobs that have failed finally.', ({ failed }) => failed),
  byQueue('jobs_limit', 'Where counting stops. A count of this size is a lower bound.', (it) => it.countMax),
  byQueue(
    'oldest_due_seconds',
    'How long the oldest due job has been due; 0 if there is none.',
    ({ oldestDueMs }) => oldestDueMs / 1_000,
  ),
];
