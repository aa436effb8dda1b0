import { binaryText } from '@flotilla/base';
import { queuePrefixLength } from '@flotilla/wire/internal/work-queues';
import { encode, POINTERS, RUNNING, timerKey } from './layout.ts';

/** What the commands that copy records know about the keys of queues (docs/internals/backups.md#work-queues). */

const RECORD = /^(?:[jrsw]|failed|t\/\d{15})\/./s;

/** Returns the prefix of the queue, including its namespace, if the key has the form of one of its records. */
export function queuePrefixOf(key: Uint8Array): Uint8Array | undefined {
  // A namespace can itself start with the prefix of a queue.
  for (let end = 0; ;) {
    const length = queuePrefixLength(key.subarray(end));
    if (length === 0) return undefined;
    end += length;
    if (RECORD.test(binaryText(key.subarray(end)))) return new Uint8Array(key.subarray(0, end));
  }
}

/** Whether a prefix that contains a queue's records selects only that queue. It does once it has the closing brace. */
export function namesQueue(prefix: Uint8Array, queue: Uint8Array): boolean {
  return prefix.length >= queue.length - 1;
}

export const MARKER_ID = 'flotilla-unfinished-restore';

/** The marker of a restore is a job without a payload that is due before all others. A worker that claims it moves its timer. */
export const marker: Readonly<Record<'timerKey' | 'timerValue' | 'pointerKey' | 'pointerValue', string>> = {
  timerKey: timerKey(0, MARKER_ID),
  timerValue: '{"v":1,"token":"restore","attempt":0}',
  pointerKey: POINTERS + MARKER_ID,
  pointerValue: encode({ at: 0 }),
};

/** Returns the key of the marker's timer, wherever a worker has moved it. */
export function markerTimerKey(pointerValue: string): string {
  return timerKey(JSON.parse(pointerValue).at, MARKER_ID);
}

/** A worker either runs a job, or waits for the idle lock. */
export const workerSigns: Readonly<Record<'runningPrefix' | 'idleLock', string>> = {
  runningPrefix: RUNNING,
  idleLock: 'flotilla/lock/idle',
};
