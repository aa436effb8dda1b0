import { binaryText, concatBytes, utf8Encode } from '@flotilla/base';
import { queuePrefixLength } from '@flotilla/wire/internal/work-queues';
import { encode, FAILURES, POINTERS, RUNNING, SCHEDULES, timerKey } from './layout.ts';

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

export function isScheduleKey(queue: Uint8Array, key: Uint8Array): boolean {
  return binaryText(key.subarray(queue.length)).startsWith(SCHEDULES);
}

/** A record of the state of a job, with the keys of the others. */
export interface JobKey {
  readonly kind: 'timer' | 'pointer' | 'failure';
  readonly queue: Uint8Array;
  readonly id: Uint8Array;
  readonly pointer: Uint8Array;
  readonly failure: Uint8Array;
}

function keyIn(queue: Uint8Array, start: string, id: Uint8Array): Uint8Array {
  return concatBytes(queue, utf8Encode(start), id);
}

/** Returns undefined for the queue's other records. */
export function jobKeyOf(queue: Uint8Array, key: Uint8Array): JobKey | undefined {
  const start = /^(?:w|failed|t\/\d{15})\//.exec(binaryText(key.subarray(queue.length)))?.[0];
  if (start === undefined) return undefined;
  const id = key.subarray(queue.length + start.length);
  const kind = start === POINTERS ? 'pointer' : start === FAILURES ? 'failure' : 'timer';
  return { kind, queue, id, pointer: keyIn(queue, POINTERS, id), failure: keyIn(queue, FAILURES, id) };
}

/** Returns the key of the timer that the value of a pointer names, if it names one. */
export function timerOfPointer({ queue, id }: JobKey, value: Uint8Array): Uint8Array | undefined {
  const at = /"at"\s*:\s*(\d+)\s*[,}]/.exec(binaryText(value))?.[1];
  return at === undefined ? undefined : keyIn(queue, timerKey(Number(at)), id);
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
