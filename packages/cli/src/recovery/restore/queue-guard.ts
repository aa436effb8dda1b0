import { setTimeout as sleep } from 'node:timers/promises';
import { binaryText, compareBytes, concatBytes, quote, shellWord, utf8Encode } from '@flotilla/base';
import { AbortedError, ConflictError, type Db } from '@flotilla/client';
import {
  MARKER_ID,
  marker,
  markerTimerKey,
  queuePrefixOf,
  workerSigns,
} from '@flotilla/client/internal/queue-keys';
import { WorkersFound } from '../../data/transfer/workers-found.ts';
import { printable } from '../../framework/text/bytes.ts';
import { replacedBy } from './job-state.ts';
import { WriteWindow } from './write-window.ts';

/** Keeps the restore or load of a queue from running beside its workers, or after them (docs/internals/backups.md#work-queues). */

/** A worker leaves no sign between two jobs, so the queues are inspected several times. */
const INSPECTIONS = 20;
const INSPECTION_PAUSE_MS = 50;

type Command = 'restore' | 'load';

function hasWorkers(command: Command, queue: Uint8Array): WorkersFound {
  return new WorkersFound(
    `${command === 'load' ? 'the load has stopped' : 'nothing was restored'}, because the queue "${printable(queue, false)}" has workers: stop them, and run the command again. A killed worker counts until its TTL has passed`,
    'not-applied',
  );
}

function markerTaken(command: Command, queue: Uint8Array, outcome: 'not-applied' | 'unknown'): WorkersFound {
  const text = printable(queue, false);
  const start = text.lastIndexOf('queue/{');
  const namespace = start === 0 ? '' : ` --namespace ${shellWord(text.slice(0, start))}`;
  const remove = `flotilla queue remove ${shellWord(text.slice(start + 'queue/{'.length, -2))} ${MARKER_ID}${namespace}`;
  return new WorkersFound(
    `the ${command} of the queue ${quote(text)} is unfinished and cannot continue, because a worker has run since it began. ` +
      `The jobs that the worker has completed would run again. To accept that, stop the workers, run ${remove}, and repeat the ${command}`,
    outcome,
  );
}

type Write =
  { type: 'put'; key: Uint8Array; value: Uint8Array; ttl?: number } | { type: 'delete'; key: Uint8Array };

export class QueueGuard {
  readonly #database: Db;
  readonly #command: Command;
  /** The prefixes of the queues that are restored, by their binary text. */
  readonly #queues = new Map<string, Uint8Array>();

  constructor(database: Db, command: Command) {
    this.#command = command;
    this.#database = database;
  }

  get queues(): Uint8Array[] {
    return [...this.#queues.values()].sort(compareBytes);
  }

  add(queue: Uint8Array): void {
    this.#queues.set(binaryText(queue), queue);
  }

  /** Marks the queues. If it rejects, it has tried to remove the markers that it added. */
  async begin(signal: AbortSignal): Promise<void> {
    if (this.#queues.size === 0) return;
    const unmarked: Uint8Array[] = [];
    await forEach(this.queues, async (queue) => {
      const records = this.#database.namespace(queue);
      const [timer, pointer] = await records.getMany([marker.timerKey, marker.pointerKey]);
      if (pointer === undefined) unmarked.push(queue);
      else if (timer === undefined) throw markerTaken(this.#command, queue, 'not-applied');
      await this.#inspect(queue);
    });
    try {
      await forEach(unmarked, (queue) =>
        this.#database.namespace(queue).atomic({
          writes: [
            { type: 'put', key: marker.timerKey, value: marker.timerValue },
            { type: 'put', key: marker.pointerKey, value: marker.pointerValue },
          ],
        }),
      );
      for (let round = 0; round < INSPECTIONS; round++) {
        await sleep(INSPECTION_PAUSE_MS);
        if (signal.aborted) throw new AbortedError('stopped by a signal');
        await forEach(this.queues, (queue) => this.#inspect(queue));
      }
      await forEach(this.queues, async (queue) => {
        if (await this.#database.namespace(queue).exists(marker.timerKey)) return;
        throw unmarked.includes(queue)
          ? hasWorkers(this.#command, queue)
          : markerTaken(this.#command, queue, 'not-applied');
      });
    } catch (error) {
      await forEach(unmarked, (queue) => this.#unmark(queue));
      throw error;
    }
  }

  /**
   * Applies the write if no worker has claimed the marker, and the key has `version` if that is given.
   * The job's former state is deleted with it. Returns undefined for a key of no marked queue.
   */
  write(write: Write, version: number | undefined): Promise<unknown> | undefined {
    const queue = queuePrefixOf(write.key);
    if (queue === undefined || !this.#queues.has(binaryText(queue))) return undefined;
    const timerKey = concatBytes(queue, utf8Encode(marker.timerKey));
    const checks = [
      { key: timerKey, value: marker.timerValue },
      ...(version === undefined ? [] : [{ key: write.key, version }]),
    ];
    const commit = async (): Promise<unknown> => {
      const replaced = write.type === 'put' ? await replacedBy(this.#database, queue, write) : [];
      const deletes = replaced.map((key) => ({ type: 'delete', key }) as const);
      return this.#database.atomic({ checks, writes: [write, ...deletes] });
    };
    return commit().catch(async (error: unknown) => {
      const isTaken = error instanceof ConflictError && !(await this.#database.exists(timerKey));
      throw isTaken ? markerTaken(this.#command, queue, 'unknown') : error;
    });
  }

  /** Removes the markers of a complete restore. */
  end(): Promise<void> {
    return forEach(this.queues, (queue) => this.#unmark(queue));
  }

  async #inspect(queue: Uint8Array): Promise<void> {
    const records = this.#database.namespace(queue);
    const [running, isIdle] = await Promise.all([
      records.count({ prefix: workerSigns.runningPrefix, limit: 1 }),
      records.exists(workerSigns.idleLock),
    ]);
    if (running > 0 || isIdle) throw hasWorkers(this.#command, queue);
  }

  #unmark(queue: Uint8Array): Promise<void> {
    return this.#database.namespace(queue).transaction(async (tx) => {
      const pointer = await tx.get(marker.pointerKey);
      if (pointer === undefined) return;
      for (const key of [
        marker.pointerKey,
        markerTimerKey(pointer.text()),
        workerSigns.runningPrefix + MARKER_ID,
      ])
        tx.delete(key);
    });
  }
}

async function forEach(
  queues: readonly Uint8Array[],
  work: (queue: Uint8Array) => Promise<unknown>,
): Promise<void> {
  const window = new WriteWindow();
  for (const queue of queues) {
    if (window.isClosed) await window.room();
    window.add(work(queue), queue.length);
  }
  await window.drain();
}
